package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestProgramRefusesKeysByName(t *testing.T) {
	tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(tasks, []byte(`{"prompt": "1+1", "answer": 2}`), 0o600))
	file := jobFile(t, fmt.Sprintf("{tasks: %q, player: {kind: program, command: [sh]}, reward: exact, policy: tinylm}", tasks))
	for _, c := range []struct{ set, want string }{
		{"context={kind: segments, tokens: 8}", "segments and continuation cannot be used"},
		{"context={kind: append_only, continuation: true}", "segments and continuation cannot be used"},
		{"context=context_tools", "cannot offer the tool drop_messages"},
		{"context=[workspace, summarize]", "cannot offer the tool store"},
		{"context={kind: summarize, trigger: state_counter}", "no environment whose counters"},
		{"context={kind: prefix_summary, background_tokens: 10}", "context.background_tokens: cannot be used with a program"},
		{"agent.max_fold_failures=2", "counts only the folds of `context`"},
		{"agent.stop=[END]", "agent.stop: cannot be used"},
		{"agent.final_instruction=now", "agent.final_instruction: cannot be used"},
		{"tasks.prefill=true", "tasks.prefill: cannot be used"},
		{"env=calculator", "env: a program has its own tools"},
		{"reward=[]", "reward: is missing"},
		{"player.path=a.py", "path: cannot be used with command"},
		{"player.agent=codx", "known: claude-code, codex"},
		{"player.agent=codex", "needs the sandbox"},
		{`player.command=[sh, -c, "a {prompt}"]`, "a word of its own"},
		{"player.command=[no-such-agent]", "no-such-agent"},
		{"player.variables=[NO_SUCH_VARIABLE]", "NO_SUCH_VARIABLE is not set"},
		{"player=program", "only a Job without workers"},
	} {
		t.Run(c.set, func(t *testing.T) {
			code, _, errs := focus(t, "run", file, "--out", newDir(t), "--set", c.set)
			assert.NotEqual(t, cmd.ExitDone, code, c.set)
			assert.Contains(t, errs, c.want, c.set)
		})
	}
}

// playCommands plays a terminal task with a model that calls bash with these commands, and then repeats the last.
func playCommands(t *testing.T, row map[string]string, keys string, commands ...string) (sum job.Summary) {
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "script", "", func(none) (policy.Policy, error) {
		return scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			call := fmt.Sprintf("<tool_call>\n{\"name\": \"bash\", \"arguments\": {\"command\": %q}}\n</tool_call>", commands[min(int(c.N), len(commands)-1)])
			return append(scripted.Encode(call), scripted.IMEnd), nil
		}), nil
	})
	text, err := json.Marshal(row)
	require.NoError(t, err)
	tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(tasks, text, 0o600))
	file := jobFile(t, fmt.Sprintf("{tasks: %q, env: terminal, policy: script, parser: hermes, search: {size: 1}, run: {retries: -1}, %s}", tasks, keys))
	var out, errs bytes.Buffer
	require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), r, []string{"run", file, "--json", "--out", newDir(t)}, &out, &errs), errs.String())
	require.NoError(t, json.Unmarshal(out.Bytes(), &sum))
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	t.Log(errs.String())
	return sum
}

const boxedAgent = `import json, os, socket, sys, time, urllib.request
prompt = sys.stdin.read()
assert "test" not in json.load(open(os.environ["FOCUS_TASK"]))
assert not os.path.exists(os.path.dirname(__file__) + "/marker")
assert socket.socket().connect_ex(("127.0.0.1", int(sys.argv[1]))) != 0
while True:
    body = json.dumps({"messages": [{"role": "user", "content": prompt + str(time.time())}]}).encode()
    urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", body, {"x-api-key": os.environ["OPENAI_API_KEY"]})).read()
    open("done", "w").close()
    time.sleep(600 if prompt == "time_limit" else 0)
`

func TestProgramInTheSandbox(t *testing.T) {
	slowtest.Mark(t)
	python := os.Getenv("FOCUS_PROGRAMS_PYTHON")
	if python == "" {
		t.Skip("FOCUS_PROGRAMS_PYTHON is not set")
	}
	sandboxtest.Need(t)
	interpreter := fmt.Sprintf("python: {interpreter: %q}, ", python)

	t.Run("mini-swe-agent, in an image without Python", func(t *testing.T) {
		row := map[string]string{"prompt": "--write hello", "test": `[ "$(cat hello)" = hi ]`, "image": sandboxtest.Image(t)}
		sum := playCommands(t, row, interpreter+"player: {kind: program, agent: mini-swe-agent}", "echo hi > hello", "echo COMPLETE_TASK_AND_SUBMIT_FINAL_OUTPUT")
		assert.EqualValues(t, 1, sum.Solved)
		assert.EqualValues(t, 2, sum.Turns)
		assert.EqualValues(t, 1, sum.Stops[rollout.StopAnswered])
	})

	outside, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = outside.Close() }()
	script := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(script, []byte(boxedAgent), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(script), "marker"), nil, 0o644))
	_, port, _ := strings.Cut(outside.Addr().String(), ":")
	for _, c := range []struct {
		stop    rollout.StopReason
		timeout string
	}{
		{rollout.StopTimeLimit, "5s"},
		{rollout.StopMaxSteps, "5m"},
	} {
		t.Run("a command reaches only the gateway, and is scored after "+string(c.stop), func(t *testing.T) {
			keys := fmt.Sprintf("agent: {max_steps: 2}, player: {kind: program, timeout: %s, command: [python, %q, %q]}", c.timeout, script, port)
			sum := playCommands(t, map[string]string{"prompt": string(c.stop), "test": "test -e done"}, interpreter+keys, "true")
			assert.EqualValues(t, 1, sum.Solved)
			assert.EqualValues(t, 1, sum.Stops[c.stop])
		})
	}
}
