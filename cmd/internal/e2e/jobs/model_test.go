package jobs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

// cached puts the bundled checkpoint into a new Hugging Face cache, as focus/tiny.
func cached(t *testing.T) (cache string) {
	t.Helper()
	cache = t.TempDir()
	t.Setenv("HF_HUB_CACHE", cache)
	t.Setenv("HF_HUB_OFFLINE", "1")
	commit, dir := strings.Repeat("0a", 20), filepath.Join(cache, "models--focus--tiny")
	for _, d := range []string{"refs", "snapshots"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, d), 0o700))
	}
	model, err := filepath.Abs(modelDir)
	require.NoError(t, err)
	require.NoError(t, os.Symlink(model, filepath.Join(dir, "snapshots", commit)))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "refs", "main"), []byte(commit), 0o600))
	return cache
}

// Two machines have different caches. The same job gives the same run on both.
func TestRunDoesNotDependOnTheCache(t *testing.T) {
	slowtest.Mark(t)
	var runs [2]string
	for i := range runs {
		cache, dir := cached(t), newDir(t)
		sum := ran(t, quickstart, "--out", dir, "--set", "tasks.count=1", "--set", "search.size=2", "--set", "policy={kind: tinylm, model: focus/tiny}")
		run, err := os.ReadFile(filepath.Join(dir, "run.json"))
		require.NoError(t, err)
		require.NotContains(t, string(run), cache)
		require.Contains(t, codesOf(sum.Notices), "cache-unchecked")
		runs[i] = sum.Verified.Digest + string(run)
	}
	require.Equal(t, runs[0], runs[1])
}

func TestCommandsTakeTheNameOfAModel(t *testing.T) {
	cached(t)
	messages := filepath.Join(t.TempDir(), "talk.json")
	require.NoError(t, os.WriteFile(messages, []byte(`[{"role": "user", "content": "Hello"}]`), 0o600))
	for _, args := range [][]string{{"doctor", "focus/tiny"}, {"render", "focus/tiny", "--messages", messages}} {
		code, out, errs := focus(t, args...)
		require.Equal(t, cmd.ExitDone, code, errs)
		require.NotEmpty(t, out)
		code, _, errs = focus(t, append([]string{args[0], "focus/tiny2"}, args[2:]...)...)
		require.Equal(t, cmd.ExitRefused, code)
		require.Contains(t, errs, "does not have all files of focus/tiny2")
	}
}

func TestUnknownModelIsRefused(t *testing.T) {
	cached(t)
	for policy, want := range map[string]string{
		"{kind: tinylm, model: ./tiny}":                               "policy.model: there is no folder ./tiny: ",
		"{kind: vllm, url: 'http://127.0.0.1:1', tokenizer: ./qwen3}": "policy.tokenizer: there is no folder ./qwen3: ",
	} {
		code, _, errs := focus(t, "run", quickstart, "--out", newDir(t), "--set", "policy="+policy)
		require.Equal(t, cmd.ExitRefused, code)
		require.Contains(t, errs, want)
	}
}
