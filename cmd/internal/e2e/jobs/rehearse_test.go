package jobs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
)

// A fold with a workspace has tools, even if the task has none. A chat template without
// tools is refused before the run starts.
func TestFoldsWithToolsAreRehearsed(t *testing.T) {
	model := filepath.Join(t.TempDir(), "model")
	require.NoError(t, os.CopyFS(model, os.DirFS(modelDir)))
	const plain = "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}<|im_end|>\n{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
	require.NoError(t, os.WriteFile(filepath.Join(model, "chat_template.jinja"), []byte(plain), 0o600))
	job := func(context string) string {
		return jobFile(t, "tasks: {count: 1}\nenv: {kind: countdown}\npolicy: {kind: tinylm, model: "+model+"}\nagent: {max_tokens: 8}\ncontext: "+context+"\n")
	}
	code, _, errs := focus(t, "run", job("{kind: summarize, fold_workspace: memory}"), "--out", newDir(t))
	require.Equal(t, cmd.ExitRefused, code, errs)
	require.Contains(t, errs, "render the first prompt of a fold")
	require.Contains(t, errs, "policy.tools")

	code, _, errs = focus(t, "run", "--quiet", job("{kind: summarize}"), "--out", newDir(t))
	require.Equal(t, cmd.ExitDone, code, errs)
}

// The error says that the model's folder has no chat template, before the run starts.
func TestAFolderWithoutTemplateIsNamed(t *testing.T) {
	model := filepath.Join(t.TempDir(), "model")
	require.NoError(t, os.CopyFS(model, os.DirFS(modelDir)))
	require.NoError(t, os.Remove(filepath.Join(model, "chat_template.jinja")))
	job := func(template string) string {
		return jobFile(t, "tasks: {count: 1}\nenv: {kind: countdown}\npolicy: {kind: tinylm, model: "+model+", template: "+template+"}\nagent: {max_tokens: 8}\n")
	}
	out := newDir(t)
	code, _, errs := focus(t, "run", "--quiet", job("auto"), "--out", out)
	require.Equal(t, cmd.ExitRefused, code, errs)
	require.Regexp(t, `the model's folder has no chat template.*\[model-folder\]`, errs)
	require.NoDirExists(t, out)
	code, _, errs = focus(t, "run", "--quiet", job("chatml"), "--out", newDir(t))
	require.Equal(t, cmd.ExitDone, code, errs)
	require.NotContains(t, errs, "chat template")
}
