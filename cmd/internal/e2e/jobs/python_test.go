package jobs

import (
	"os"
	"path/filepath"
	"testing"

	"focus/internal/testkit/slowtest"

	"github.com/stretchr/testify/require"
)

// dice is the calculator of focus in Python, with a reward that depends on chance. With
// `lock: true` its sessions cannot be copied, so branches are replayed.
const dice = `import random, threading

class Dice:
    def __init__(self, lock=False):
        self.lock = threading.Lock() if lock else None

    def reset(self, expression, **row):
        self.truth, self.answer = eval(expression), None
        self.luck = random.random()

    def calculator(self, expression: str) -> str:
        """One operation on two integers."""
        self.luck += random.random()
        return str(eval(expression, {}))

    def submit(self, answer: int) -> str:
        """Give the answer."""
        self.answer = answer
        return f"your luck is {self.luck + random.random():.3f}"

    def get_reward(self):
        return self.luck if self.answer == self.truth else 0.0
`

// The random numbers of a Python environment belong to its sessions, so neither the number of
// workers nor that of rollouts in flight changes a run. Tree search copies or replays sessions.
func TestPythonEnvironment(t *testing.T) {
	slowtest.Mark(t)
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	write("dice.py", dice)
	write("tasks.jsonl", `{"id":"a","prompt":[{"role":"system","content":"Work out the expression with calculator, one operation at a time. Then submit."},{"role":"user","content":"3 + 4 * 5"}],"expression":"3 + 4 * 5"}
{"id":"b","prompt":[{"role":"system","content":"Work out the expression with calculator, one operation at a time. Then submit."},{"role":"user","content":"7 - 2"}],"expression":"7 - 2"}
`)
	for _, tc := range []struct{ name, env, search string }{
		{"group", "{}", "{kind: group, size: 6}"},
		{"tree by copy", "{}", "{kind: puct, budget: {leaves: 6}}"},
		{"tree by replay", "{lock: true}", "{kind: puct, budget: {leaves: 6}}"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := write("job.yaml", "tasks: {path: "+dir+"/tasks.jsonl}\nenv: {kind: python, path: "+dir+"/dice.py, args: "+tc.env+"}\npolicy: tinylm\nagent: {max_steps: 4}\nsearch: "+tc.search+"\n")
			one := ran(t, path, "--out", newDir(t), "--set", "run.concurrency=1", "--set", "python.workers=1")
			many := ran(t, path, "--out", newDir(t), "--set", "run.concurrency=64", "--set", "python.workers=2")
			require.Positive(t, one.Reward)
			require.Equal(t, one.Verified.Digest, many.Verified.Digest)
		})
	}
}
