package jobs

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

// endingAgent asks once, and then ends as its prompt says.
const endingAgent = `import json, os, socket, sys, urllib.request
body = json.dumps({"messages": [{"role": "user", "content": "1+1?"}]}).encode()
urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", body, {"x-api-key": os.environ["OPENAI_API_KEY"]})).read()
prompt = sys.stdin.read()
print("<b>printed</b>")
if prompt == "package":
    import no_such_package
if prompt == "connection":
    closed = socket.socket()
    closed.bind(("127.0.0.1", 0))
    socket.create_connection(closed.getsockname())
sys.exit({"crash": "<i>no plan</i>\x1b[2J", "75": 75}.get(prompt, 0))
`

// crashJob writes a job of that agent with a task for each prompt.
func crashJob(t *testing.T, keys string, prompts ...string) string {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	var rows strings.Builder
	for _, prompt := range prompts {
		fmt.Fprintf(&rows, `{"id": %q, "prompt": %[1]q, "test": "true"}`+"\n", prompt)
	}
	require.NoError(t, os.WriteFile("agent.py", []byte(endingAgent), 0o644))
	require.NoError(t, os.WriteFile("score.py", []byte("def score(output): return len(output)"), 0o600))
	require.NoError(t, os.WriteFile("tasks.jsonl", []byte(rows.String()), 0o600))
	return jobFile(t, `{tasks: tasks.jsonl, policy: tinylm, reward: score.py, search: {size: 1}, agent: {max_tokens: 4}, python: {workers: 1},
		run: {retries: -1}, player: {kind: program, command: [python3, agent.py]}, `+keys+`}`)
}

func TestACrashIsShownAndNotExported(t *testing.T) {
	dir := newDir(t)
	ran(t, crashJob(t, "", "good", "crash"), "--out", dir)

	lines, said := exported(t, dir, "--keep-truncated")
	assert.Equal(t, []string{"good"}, exportedColumn(lines, "task_id"))
	assert.EqualValues(t, len("<b>printed</b>\n"), lines[0].Get("reward").Int())
	assert.Contains(t, said, "1 crashed")
	lines, _ = exported(t, dir, "--keep-truncated", "--keep-crashed")
	assert.Len(t, lines, 2)

	_, text, _ := focus(t, "inspect", dir)
	assert.Contains(t, text, "crashed    1 of 2")
	_, text, _ = focus(t, "inspect", dir, "--stop", "program_failed", "--json")
	run := gjson.Get(text, "run_id").Str
	id := gjson.Get(text, "first.0.rollout_id").Str
	_, text, _ = focus(t, "inspect", dir, id)
	assert.Contains(t, text, "exit code 1: <i>no plan</i>\uFFFD[2J")
	assert.Contains(t, text, "output:\n    | <b>printed</b>")

	ctx, stop := context.WithCancel(t.Context())
	errs := &watched{see: func(at string) {
		defer stop()
		base, key, _ := strings.Cut(at, "?key=")
		assert.Contains(t, page(t, base, key), "<dt>crashed</dt>")
		shown := page(t, base+run+"/rollout/"+id, key)
		assert.Contains(t, shown, "exit code 1: &lt;i&gt;no plan")
		assert.NotContains(t, shown, "<b>printed")
	}}
	require.Equal(t, cmd.ExitDone, cmd.Run(ctx, cmd.Builtin(), []string{"view", dir, "--addr", "127.0.0.1:0"}, io.Discard, errs), errs.text.String())
}

func TestWhoseFailureItIsInTheSandbox(t *testing.T) {
	for _, c := range []struct {
		prompt, want string
		scored       bool
	}{
		{"connection", "above 0.5 in 1 of 1", true},
		{"75", "player_unscored", false},
		{"package", "Install the package", false},
	} {
		t.Run(c.prompt, func(t *testing.T) {
			file := crashJob(t, "env: terminal", c.prompt)
			sandboxtest.Need(t)
			code, out, errs := focus(t, "run", file, "--out", newDir(t))
			assert.Equal(t, c.scored, code == cmd.ExitDone, errs)
			assert.Contains(t, out+errs, c.want)
		})
	}
}
