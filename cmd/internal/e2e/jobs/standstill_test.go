package jobs

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/testkit/slowtest"
)

// suspender has a function that suspends focus at its first call, and then returns true. Its callers act as code does
// whose own time limit has run out meanwhile.
const suspender = `
import os, pathlib, signal, time

def stood_still():
    here = pathlib.Path("FOLDER")
    if (here / "done").exists():
        return False
    (here / "done").touch()
    while not (here / "pid").exists():
        time.sleep(0.01)
    pid = int((here / "pid").read_text())
    os.kill(pid, signal.SIGSTOP)
    time.sleep(2)
    os.kill(pid, signal.SIGCONT)
    return True
`

// runSuspended runs a job with one rollout, whose code is in own.py and can suspend it. It returns the summary.
func runSuspended(t *testing.T, dir string, flags ...string) (summary gjson.Result, warnings string, err error) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	command := exec.CommandContext(t.Context(), focusProgram(t), append([]string{"run", "job.yaml", "--out", "run", "--json"}, flags...)...)
	command.Dir = dir
	command.Stdout = &stdout
	command.Stderr = &stderr
	require.NoError(t, command.Start())
	require.NoError(t, os.WriteFile(filepath.Join(dir, "pid.new"), []byte(strconv.Itoa(command.Process.Pid)), 0o600))
	require.NoError(t, os.Rename(filepath.Join(dir, "pid.new"), filepath.Join(dir, "pid")))
	err = command.Wait()
	return gjson.Parse(stdout.String()), stderr.String(), err
}

func suspendedJob(t *testing.T, keys, code string) (dir string) {
	t.Helper()
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	dir = t.TempDir()
	for name, text := range map[string]string{
		"job.yaml":    "{policy: tinylm, search: {size: 1}, python: {workers: 1, limit: 8s}, " + keys + "}",
		"tasks.jsonl": `{"prompt": "4-2+5"}`,
		"own.py":      strings.Replace(suspender, "FOLDER", dir, 1) + code,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

// In each case, a rollout that nothing disturbs gets 1.
func TestAStandstillChangesNoReward(t *testing.T) {
	for name, c := range map[string]struct{ keys, code string }{
		"the time limit of a tool": {`env: own.py, agent: {max_steps: 1, max_tokens: 96}, sampling: {temperature: 0},
			tasks: {path: tasks.jsonl, system: "Work out the expression with calculator, one operation at a time. Then submit."}`, `
class Sums:
    def reset(self):
        self.reward = 0.0

    def calculator(self, expression: str) -> str:
        """One operation on two integers."""
        if stood_still():
            time.sleep(600)
        self.reward = 1.0
        return "2"

    def submit(self, answer: int) -> str:
        """Give the answer."""

    def get_reward(self):
        return self.reward
`},
		"an environment's own limit": {"tasks: tasks.jsonl, env: own.py, agent: {max_tokens: 4}", `
class Game:
    def reset(self):
        pass

    def step(self, reply: str):
        return "", float(not stood_still()), True
`},
		"a reward's own limit": {"tasks: tasks.jsonl, reward: own.py, agent: {max_tokens: 4}", `
def score(response):
    return not stood_still()
`},
		"a program's own limit": {`tasks: tasks.jsonl, reward: own.py, agent: {max_tokens: 4}, player: {kind: program, command: [python3, own.py]}`, `
def score(output):
    return "in time" in output

if __name__ == "__main__":
    import json, urllib.request
    body = json.dumps({"messages": [{"role": "user", "content": "1+1?"}]}).encode()
    key = {"x-api-key": os.environ["OPENAI_API_KEY"]}
    urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", body, key)).read()
    print("late" if stood_still() else "in time")
`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			summary, warnings, err := runSuspended(t, suspendedJob(t, c.keys, c.code))
			require.NoError(t, err, warnings)
			assert.Contains(t, warnings, "the job stood still")
			assert.EqualValues(t, 1, summary.Get("reward_sum").Float(), summary.Raw)
			assert.NotContains(t, summary.Raw, "tool_timeout")
		})
	}
}

// A second call of this reward would find an empty list.
func TestAfterAStandstillARewardGetsANewEnvironment(t *testing.T) {
	const code = `
class Game:
    def reset(self):
        self.moves = []

    def step(self, reply: str):
        self.moves.append(reply)
        return "", 0.0, True

def score(completions, environments, **_):
    counts = [len(game.moves) for game in environments]
    for game in environments:
        game.moves.clear()
    return [0] * len(counts) if stood_still() else counts
`
	for name, c := range map[string]struct {
		flags    []string
		rollouts int
	}{
		"a group that is scored at its end": {rollouts: 1},
		// Both rewards of the pilot are 1, so the third rollout is never played.
		"a search that reads rewards": {[]string{"--set=search={kind: group, size: 3, pilot: 2}", "--set=warnings.reward-alone=ignore"}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			dir := suspendedJob(t, "tasks: tasks.jsonl, env: {path: own.py, name: Game}, reward: {path: own.py, name: score}, agent: {max_tokens: 4}", code)
			summary, warnings, err := runSuspended(t, dir, c.flags...)
			require.NoError(t, err, warnings)
			assert.Contains(t, warnings, "the job stood still")
			assert.NotContains(t, warnings, "reward-broke")
			assert.EqualValues(t, c.rollouts, summary.Get("reward_sum").Float(), summary.Raw)
		})
	}
}
