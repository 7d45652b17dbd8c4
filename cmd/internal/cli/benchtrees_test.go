package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/kinds"
	"focus/internal/testkit/slowtest"
)

func TestBenchTreesWritesTheTable(t *testing.T) {
	slowtest.Mark(t)
	jobs := t.TempDir()
	for _, name := range []string{"group", "tree-grpo"} {
		b, err := os.ReadFile(repository + "/examples/search/" + name + ".yaml")
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(jobs, name+".yaml"), b, 0o600))
	}
	doc := filepath.Join(t.TempDir(), "doc.md")
	require.NoError(t, os.WriteFile(doc, []byte("before\n"+treesBegin+"old\n"+treesEnd+"after\n"), 0o600))
	code, out, errs := focus(t, "bench", "trees", "--jobs", jobs, "--tasks", "1", "--update", doc)
	require.Equal(t, ExitDone, code, errs)
	require.Contains(t, out, "| `tree-grpo` | 1 |")
	b, err := os.ReadFile(doc)
	require.NoError(t, err)
	require.Equal(t, "before\n"+treesBegin+out+"\n"+treesEnd+"after\n", string(b))

	code, _, errs = focus(t, "bench", "trees", "--jobs", t.TempDir())
	require.Equal(t, ExitRefused, code)
	require.Contains(t, errs, "has no job files")
}

func TestEveryStrategyIsInTheTables(t *testing.T) {
	b, err := os.ReadFile(repository + "/bench/gradients/README.md")
	require.NoError(t, err)
	for _, kind := range kinds.Builtin().Strategies.Kinds() {
		// rewind is biased on purpose, so only a training can measure it. python has no tree of its own.
		if kind != "rewind" && kind != "python" {
			require.Contains(t, string(b), "\n| `"+kind+"` | ")
		}
	}
}
