package cmd

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// layers go from the bottom to the top. A package belongs to the longest folder here that holds it. It
// may import its own layer and those before it.
var layers = []string{
	"rollout", "internal/base", "dataset", "policy", "env", "parser", "policy/openai", "context", "agent", "search",
	"internal", "internal/engine", "internal/rundir", "internal/job", "internal/training", "internal/cluster", "bench", "cmd", "bench/killloop", "examples", "docs",
}

func layerOf(pkg string) int {
	for ; pkg != "."; pkg = path.Dir(pkg) {
		if i := slices.Index(layers, pkg); i >= 0 {
			return i
		}
	}
	return -1
}

func TestImportsPointDown(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "../...").Output()
	require.NoError(t, err)
	require.Contains(t, string(out), "\nfocus/internal/engine ")
	for line := range strings.Lines(string(out)) {
		names := strings.Fields(line)
		pkg := strings.TrimPrefix(names[0], "focus/")
		require.GreaterOrEqual(t, layerOf(pkg), 0, "%s has no layer", pkg)
		if strings.HasSuffix(pkg, "test") {
			continue // a conformance suite is a test
		}
		for _, name := range names[1:] {
			if used, ours := strings.CutPrefix(name, "focus/"); ours {
				assert.LessOrEqual(t, layerOf(used), layerOf(pkg), "%s imports %s", pkg, used)
			} else if strings.HasPrefix(name, "github.com/nats-io/") && layerOf(pkg) <= layerOf("internal/cluster") {
				assert.Equal(t, "internal/cluster/queue", pkg, "only the queue knows NATS")
			} else if pkg == "internal/engine" {
				assert.NotContains(t, []string{"os", "io/fs", "path/filepath", "flag"}, name, "the engine knows no file or flag")
			}
		}
	}
}
