package jobs

import (
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
)

const pythonManagers = `
def recent(c, keep):
    return c.seed + c.messages[-keep:]

def mask(c, keep):
    for result in [m for m in c.messages if m["role"] == "tool"][:-keep]:
        result["content"] = "[old output removed]"
    return c.messages

def forget(c):
    return c.messages + [{"ids": c.open_ids[-1:]}]
forget.reads_open_reply = True
`

func withPythonManagers(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("managers.py", []byte(pythonManagers), 0o600))
}

// playWithContext returns the digest of a run, and how often it has asked the model.
func playWithContext(t *testing.T, keys, out, reuse string) (string, int64) {
	j, model := goJob(t)
	j.Keys += "python: {workers: 1}\n" + keys
	j.Reuse = reuse
	report, err := j.Run(t.Context(), out)
	require.NoError(t, err)
	return report.Digest, model.replies.Load()
}

func TestManagersInPythonGiveTheRowsOfTheBuiltInOnes(t *testing.T) {
	withPythonManagers(t)
	for _, search := range []string{"search: group\n", "search: tree-grpo\n"} {
		digest := func(manager string) string {
			d, _ := playWithContext(t, search+"context: "+manager, t.TempDir(), "")
			return d
		}
		whole := digest("append_only")
		for builtIn, own := range map[string]string{
			"{kind: keep_recent, keep: 3, no_step: true, trigger: {kind: turns, every: 2}}": "{path: managers.py, name: recent, args: {keep: 3}, trigger: {kind: turns, every: 2}}",
			"{kind: mask_observations, keep: 1, trigger: turns}":                            "{path: managers.py, name: mask, args: {keep: 1}}",
		} {
			want := digest(builtIn)
			require.NotEqual(t, whole, want)
			assert.Equal(t, want, digest(own), search+own)
		}
	}
}

func TestReuseCallsAManagerAgain(t *testing.T) {
	withPythonManagers(t)
	const code = "def compact(c):\n    return c.messages + [{'role': 'user', 'content': open('hint').read()}]"
	require.NoError(t, os.WriteFile("hint.py", []byte(code), 0o600))
	require.NoError(t, os.WriteFile("hint", []byte("Think."), 0o600))
	const keys = "context: hint.py"
	first, _ := playWithContext(t, keys, "first", "")
	second, asked := playWithContext(t, keys, "second", "first")
	assert.Equal(t, first, second)
	assert.Zero(t, asked)

	require.NoError(t, os.WriteFile("hint", []byte("Guess."), 0o600))
	fresh, _ := playWithContext(t, keys, "fresh", "")
	third, _ := playWithContext(t, keys, "third", "first")
	assert.NotEqual(t, first, third)
	assert.Equal(t, fresh, third)
}

func TestARewardReadsAReplyThatTheModelHasForgotten(t *testing.T) {
	withPythonManagers(t)
	require.NoError(t, os.WriteFile("tasks.jsonl", []byte(`{"question": "Count.", "answer": "x"}`), 0o600))
	require.NoError(t, os.WriteFile("score.py", []byte("def compute_score(data_source, solution_str, ground_truth, extra_info):\n    open('read', 'w').write(solution_str)\n    return 1"), 0o600))
	j := cmd.Job{Agent: agent.Config{Policy: scripted.New(scripted.Say("0123", "4567", "89"))}, Log: io.Discard, Keys: `
tasks: tasks.jsonl
reward: score.py
python: {workers: 1}
search: {kind: group, size: 1}
context: [{kind: segments, tokens: 4}, {path: managers.py, name: forget}]`}
	report, err := j.Run(t.Context(), "run")
	require.NoError(t, err)
	assert.EqualValues(t, 3, report.Samples)
	read, err := os.ReadFile("read")
	require.NoError(t, err)
	assert.Equal(t, "0123456789", string(read))
}
