package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

// lucky is the environment of `focus new env` with a calculator that is sometimes wrong. Extra is
// more state.
const lucky = `
import random, itertools, time

class Sums:
    def reset(self, answer, **row):
        self.answer, self.reward = answer, 0.0
        %s

    def calculator(self, expression: str) -> str:
        """One operation on two integers."""
        return str(random.choice([eval(expression), random.randint(0, 20)])) + %s

    def submit(self, answer: int) -> str:
        """Give the answer."""
        self.reward, self.done = float(answer == self.answer), True
        return "done"

    def get_reward(self):
        return self.reward
`

// A rollout has its own random numbers, so nothing depends on what else plays. This also holds in
// trees, where sessions are copied or, if that is not possible, played again.
func TestRandomEnvironmentsRepeat(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	allPrinted(t, "new", "env", "sums")
	for _, tc := range []struct{ name, state, answer, search string }{
		{"group", "pass", `""`, "group"},
		{"copied", "pass", `""`, "tree-grpo"},
		{"played again", "self.numbers = (n for n in range(9))", `""`, "tree-grpo"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			require.NoError(t, os.WriteFile("sums/env.py", fmt.Appendf(nil, lucky, tc.state, tc.answer), 0o600))
			var digests []string
			for _, concurrency := range []int{1, 64} {
				sum := ran(t, "sums/job.yaml", "--out", newDir(t), "--set", "search="+tc.search, "--set", fmt.Sprint("run.concurrency=", concurrency))
				require.Zero(t, sum.Failed, "%v", sum.Failures)
				digests = append(digests, sum.Verified.Digest)
			}
			require.Equal(t, digests[0], digests[1])
		})
	}
}

// An environment that can neither be copied nor played again cannot branch. The rollouts from its
// root still count.
func TestEnvironmentThatNeverRepeats(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	allPrinted(t, "new", "env", "sums")
	text := fmt.Appendf(nil, lucky, "self.numbers = (n for n in range(9))", "str(time.perf_counter_ns())")
	require.NoError(t, os.WriteFile("sums/env.py", text, 0o600))
	code, out, errs := focus(t, "run", "sums/job.yaml", "--quiet", "--out", filepath.Join(t.TempDir(), "run"), "--set", "search=tree-grpo")
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Contains(t, out, "replay_differs")
	require.Contains(t, out, "verified")
}
