package jobs

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
	"focus/policy/tinylm"
)

// saveModel writes the embedded model. Blanks at the end of tokenizer.json give that file another hash.
func saveModel(t *testing.T, folder string, blanks int) {
	t.Helper()
	require.NoError(t, os.CopyFS(folder, tinylm.Bundled()))
	file := filepath.Join(folder, "tokenizer.json")
	b, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, append(b, strings.Repeat(" ", blanks)...), 0o644))
}

// viewed returns a page of `focus view`, and what the command has printed.
func viewed(t *testing.T, path string, args ...string) (html, printed string) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	errs := &watched{see: func(at string) {
		defer stop()
		base, key, _ := strings.Cut(at, "?key=")
		html = page(t, base+path, key)
	}}
	require.Equal(t, cmd.ExitDone, cmd.Run(ctx, cmd.Builtin(), append([]string{"view", "--addr=127.0.0.1:0"}, args...), io.Discard, errs))
	return html, errs.text.String()
}

func TestViewAndInspectFindTheTokenizerOfARun(t *testing.T) {
	slowtest.Mark(t)
	project, cache := t.TempDir(), t.TempDir()
	t.Setenv("HF_HUB_CACHE", cache)
	t.Setenv("HF_HUB_OFFLINE", "1")
	t.Chdir(project)
	model := filepath.Join(project, "org/model")
	saveModel(t, model, 1)
	dir := filepath.Join(project, "runs/a")
	file := jobFile(t, "{env: calculator, tasks: {count: 1}, search: {size: 2}, policy: {kind: tinylm, model: org/model}}")
	sum := ran(t, file, "--out", dir)
	id := string(samplesIn(t, dir)[0].RolloutID)
	path := sum.RunID + "/rollout/" + id
	withTokens := allPrinted(t, "inspect", dir, id, "--tokenizer", model)
	const unknown = "tokenizer of this run is not known"
	isFound := func(where string) {
		t.Helper()
		require.Equal(t, withTokens, allPrinted(t, "inspect", dir, id), where)
		html, _ := viewed(t, path, dir)
		require.Contains(t, html, `class="text tokens"`, where)
	}
	isFound("in the working directory")
	t.Chdir(t.TempDir())
	isFound("above the run")

	require.NoError(t, os.RemoveAll(model))
	saveModel(t, model, 2)
	require.Contains(t, allPrinted(t, "inspect", dir, id), unknown, "the folder has another model now")
	code, _, errs := focus(t, "inspect", dir, id, "--tokenizer", model)
	require.Equal(t, cmd.ExitRefused, code, errs)
	html, printed := viewed(t, path, dir, "--tokenizer", model)
	require.Contains(t, html, unknown)
	require.Contains(t, printed, "is not used for "+dir)

	snapshots := filepath.Join(cache, "models--org--model/snapshots")
	saveModel(t, filepath.Join(snapshots, strings.Repeat("a", 40)), 3)
	saveModel(t, filepath.Join(snapshots, strings.Repeat("b", 40)), 1)
	isFound("in one of the cached revisions")
}
