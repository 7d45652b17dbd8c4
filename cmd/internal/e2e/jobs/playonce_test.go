package jobs

import (
	"bytes"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// counting is an environment whose tools write down what they do, with the name of the rollout. A tool
// of its sixth rollout kills focus, once.
const counting = `
import os, signal, uuid

class Sums:
    def reset(self, answer, **row):
        self.answer, self.reward, self.name = answer, 0.0, uuid.uuid4().hex

    def _note(self, what):
        with open("effects", "a") as f:
            f.write(f"{self.name} {what}\n")

    def calculator(self, expression: str) -> str:
        """One operation on two integers."""
        if open("effects").read().count(" ended") == 5 and not os.path.exists("killed"):
            open("killed", "w").close()
            os.kill(os.getppid(), signal.SIGKILL)
        self._note("calculator")
        return str(eval(expression))

    def submit(self, answer: int) -> str:
        """Give the answer."""
        self.reward, self.done = float(answer == self.answer), True
        return "done"

    def get_reward(self):
        self._note("ended")
        return self.reward
`

// After a kill, the tools of rollouts that had ended do not run again, although their group was not
// written yet.
func TestFinishedRolloutsArePlayedOnce(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	program := focusProgram(t)
	t.Chdir(t.TempDir())
	allPrinted(t, "new", "env", "sums")
	require.NoError(t, os.WriteFile("sums/env.py", []byte(counting), 0o600))
	ended := func() int {
		b, err := os.ReadFile("effects")
		require.NoError(t, err)
		return bytes.Count(b, []byte(" ended\n"))
	}
	run := []string{"run", "sums/job.yaml", "--quiet", "--out", "run", "--set", "run.concurrency=1", "--set", "python.workers=1"}
	require.NoError(t, os.WriteFile("effects", nil, 0o600))
	out, err := exec.Command(program, run...).CombinedOutput()
	require.ErrorContains(t, err, "killed", "%s", out)
	require.Equal(t, 5, ended())

	out, err = exec.Command(program, append(run, "--resume")...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, 24, ended(), "each of the 24 rollouts ended once")

	resumed, err := exec.Command(program, "verify", "run").CombinedOutput()
	require.NoError(t, err, "%s", resumed)
	run[4] = "whole"
	out, err = exec.Command(program, run...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	whole, err := exec.Command(program, "verify", "whole").CombinedOutput()
	require.NoError(t, err, "%s", whole)
	require.Equal(t, string(whole), string(resumed), "the files are those of a run that was not killed")
}
