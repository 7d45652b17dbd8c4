package jobs

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
	"focus/policy/render"
)

// variablesJob returns a job of the embedded model whose prompts begin with the variables a, b and c.
func variablesJob(t *testing.T, keys string) string {
	model := filepath.Join(t.TempDir(), "model")
	require.NoError(t, os.CopyFS(model, os.DirFS(modelDir)))
	writeFile(t, model, "chat_template.jinja", []byte(`{% if c == 9 %}{{ raise_exception('no such c') }}{% endif %}{{ a }}{{ b }}{{ c }}`+
		`{% for m in messages %}<|im_start|>{{ m.content }}<|im_end|>{% endfor %}{% if add_generation_prompt %}<|im_start|>{% endif %}`))
	return jobFile(t, fmt.Sprintf("{%s, reward: exact, agent: {max_tokens: 2}, search: {kind: group, size: 2}, "+
		"policy: {kind: tinylm, model: %s, chat_template_kwargs: {a: 1, b: 1, c: 1}}}", keys, model))
}

// rowWith returns a row with a tag in its prompt.
func rowWith(id, kwargs string) string {
	return fmt.Sprintf(`{"id": %q, "prompt": "No <tool_call>", "answer": 1, "chat_template_kwargs": %s}`+"\n", id, kwargs)
}

// promptHeads returns the variables in the prompt of each task, followed by " tag" if it has the id of the tag.
func promptHeads(t *testing.T, dir string) map[string]string {
	chat, err := render.Load(modelDir, render.Options{})
	require.NoError(t, err)
	heads := map[string]string{}
	for _, s := range samplesIn(t, dir) {
		ids := s.Tokens().Truncate(int(s.PromptLen)).Slice()
		text, _ := chat.Decode(ids)
		head, _, _ := strings.Cut(text, "<")
		if slices.Contains(ids, chat.Encode("<tool_call>")[0]) {
			head += " tag"
		}
		heads[s.Info.Task.Source+string(s.TaskID)] = head
	}
	return heads
}

func TestVariablesOfRowsAndSources(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	rows := textFile(t, "t.jsonl", rowWith("1", "null")+rowWith("2", `{"b": null, "c": 3}`)+rowWith("3", `"{\"c\": 4, \"unknown\": 1}"`))
	file := variablesJob(t, "tasks: "+rows+", mix: [{name: x}, {name: y, tasks: {chat_template_kwargs: {b: 2, c: 2}}}]")
	dir := newDir(t)
	require.Contains(t, allPrinted(t, "run", file, "--out", dir), `t.jsonl:3: a value in chat_template_kwargs has no effect`)
	want := map[string]string{"x1": "111 tag", "x2": "113 tag", "x3": "114 tag", "y1": "122 tag", "y2": "123 tag", "y3": "124 tag"}
	require.Equal(t, want, promptHeads(t, dir))

	code, out, errs := focus(t, "export", dir, "--keep-truncated")
	require.Equal(t, cmd.ExitDone, code, errs)
	exported := map[string]string{}
	for line := range strings.Lines(out) {
		row := gjson.Parse(line)
		head := ""
		for _, v := range row.Get("chat_template_kwargs.@values").Array() {
			head += v.Raw
		}
		exported[row.Get("source").Str+row.Get("task_id").Str] = head + " tag"
		if head == "123" {
			allPrinted(t, "replay", dir, row.Get("rollout_id").Str)
		}
	}
	require.Equal(t, want, exported)
	allPrinted(t, "export", dir, "--keep-truncated", "--out", filepath.Join(t.TempDir(), "rows.parquet"))
}

func TestWrongVariablesOfTasks(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for _, c := range []struct{ row, source, want string }{
		{"[1]", "{}", "t.jsonl:1: chat_template_kwargs is .1.: write a JSON object"},
		{`{"c": 9}`, "{}", "t.jsonl:1: chat_template_kwargs: .*no such c"},
		{"null", "{c: 9}", "tasks: chat_template_kwargs: .*no such c"},
		{"null", "{unknown: 1}", `tasks.chat_template_kwargs: the chat template has no variable "unknown"`},
	} {
		rows := textFile(t, "t.jsonl", rowWith("1", c.row)+rowWith("2", "{}"))
		file := variablesJob(t, fmt.Sprintf("tasks: {path: %s, chat_template_kwargs: %s}", rows, c.source))
		code, _, errs := focus(t, "run", file, "--out", newDir(t))
		require.Equal(t, cmd.ExitRefused, code, errs)
		require.Regexp(t, c.want, errs)
		if c.row != "null" {
			dir := newDir(t)
			ran(t, file, "--out", dir, "--set", "tasks.skip_bad_rows=true")
			require.Equal(t, map[string]string{"2": "111 tag"}, promptHeads(t, dir))
		}
	}
}

func TestTheLengthOfAPromptCountsItsVariables(t *testing.T) {
	t.Parallel()
	long := strings.Replace(rowWith("2", `{"c": "`+strings.Repeat("1 ", 40)+`"}`), "chat_", "Chat_", 1)
	rows := textFile(t, "t.jsonl", rowWith("1", "{}")+long)
	dir := newDir(t)
	ran(t, variablesJob(t, "tasks: {max_prompt_tokens: 30, path: "+rows+"}"), "--out", dir, "--set", "policy.tokens=safe")
	require.Equal(t, map[string]string{"1": "111"}, promptHeads(t, dir))
}

func TestVariablesInTheRowsOfATrainer(t *testing.T) {
	slowtest.Mark(t)
	dir := newDir(t)
	call, end := newGallery(t).serveJob(variablesJob(t, "tasks: {chat_template_kwargs: {b: 2}}"), dir)
	for _, c := range []string{"3", "9", "4"} {
		status, answer := call("POST", "play", `{"rows": [`+rowWith(c, `{"c": `+c+`}`)+`]}`)
		require.Equal(t, c != "9", status == http.StatusOK, "%s", answer)
	}
	end()
	require.Equal(t, map[string]string{"3": "123 tag", "4": "124 tag"}, promptHeads(t, dir))
}

func TestRenderTakesTheFirstMessagesForATask(t *testing.T) {
	ids := func(first, later string, flags ...string) string {
		talk := fmt.Sprintf(`[{"role": "user", "content": %q}, {"role": "assistant", "content": "a"}, {"role": "user", "content": %q}]`, first, later)
		return allPrinted(t, append([]string{"render", modelDir, "--messages", textFile(t, "talk.json", talk)}, flags...)...)
	}
	require.Equal(t, ids("<tool_call>", "b", "--tokens=hf-exact"), ids("<tool_call>", "b"))
	require.Equal(t, ids("b", "<tool_call>", "--tokens=safe"), ids("b", "<tool_call>"))
}
