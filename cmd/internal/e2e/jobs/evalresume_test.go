package jobs

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/batch/rundir"
	"focus/internal/testkit/slowtest"
)

// The reward sends a signal to focus at its ninth call, if the environment names one.
const signallingReward = `import itertools, os
calls = itertools.count(1)
def score(response):
    if next(calls) == 9 and "EVAL_SIGNAL" in os.environ:
        os.kill(int(os.environ["EVAL_PID"]), int(os.environ["EVAL_SIGNAL"]))
    return sum(response.encode()) % 5 / 4
`

func TestAResumedEvaluationHasTheSameResult(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	reward := textFile(t, "score.py", signallingReward)
	file := jobFile(t, "{env: calculator, policy: tinylm, agent: {max_tokens: 12, max_steps: 1}, run: {concurrency: 2}, python: {workers: 1}, warnings: {env-reward-unused: ignore}, reward: "+reward+"}")
	args := []string{file, "--count=30", "--rollouts=2"}
	_, want, _ := evaluated(t, args...)
	var again []string
	for _, signal := range []string{"9", "15"} {
		dir := newDir(t)
		again = slices.Concat(args, []string{"--out", dir, "--resume"})
		script := "EVAL_PID=$$ EVAL_SIGNAL=" + signal + ` exec "$@"`
		printed, err := exec.CommandContext(t.Context(), "sh", append([]string{"-c", script, "sh", focusProgram(t), "eval"}, again...)...).CombinedOutput()
		require.Error(t, err, "%s", printed)

		_, got, _ := evaluated(t, again...)
		require.JSONEq(t, want, got, "after signal %s", signal)
		last, _, err := rundir.LastProgress(dir)
		require.NoError(t, err)
		require.Positive(t, last.Replies.Asked, "the first process has left some work")
		require.Less(t, last.Replies.Asked, last.Turns, "its replies are not sampled again")
	}
	require.NoError(t, os.WriteFile(reward, []byte("def score(response):\n    return 1\n"), 0o644))
	code, _, errs := focus(t, append([]string{"eval"}, again...)...)
	require.Equal(t, cmd.ExitRefused, code, errs)
	require.Contains(t, errs, "score.py")
	require.NotContains(t, errs, "--reuse")
}

func TestAnEvaluationResumesOnlyWithItsSettings(t *testing.T) {
	slowtest.Mark(t)
	model, out := newDir(t), newDir(t)
	saveModel(t, model, 0)
	single := []string{quickstart, "--count=2", "--rollouts=2", "--out", out, "--resume", "--model", model}
	args := slices.Concat(single, []string{"--model", modelDir})
	_, want, _ := evaluated(t, args...)
	require.NoError(t, os.RemoveAll(filepath.Join(out, "2")))
	_, got, _ := evaluated(t, args...)
	require.JSONEq(t, want, got, "the first model was complete, and the second had not begun")

	refuses := func(says string, args []string, more ...string) {
		t.Helper()
		code, printed, errs := focus(t, slices.Concat([]string{"eval"}, args, more)...)
		require.Equal(t, cmd.ExitRefused, code, errs)
		require.Contains(t, errs, says)
		require.Empty(t, printed)
	}
	refuses("tasks.count was 2 and is now 3", args, "--count=3")
	refuses("search.size was 2 and is now 3", args, "--rollouts=3")
	refuses("search.solved_above", args, "--above=0.1")
	refuses("sampling.temperature", args, "--set=sampling.temperature=0.5")
	refuses("--resume needs --out", args, "--out=")
	refuses("continue it with --resume", args, "--resume=false")
	refuses("another number of --model", single)

	file := filepath.Join(model, "model.safetensors")
	weights, err := os.ReadFile(file)
	require.NoError(t, err)
	weights[len(weights)-4] ^= 1
	require.NoError(t, os.WriteFile(file, weights, 0o644))
	refuses("the model is not that of the run", args)
}

func TestACompleteEvaluationRepeatsItsWarnings(t *testing.T) {
	slowtest.Mark(t)
	rows := textFile(t, "t.jsonl", oneSum+`{"prompt": "`+strings.Repeat("1+", 5000)+`", "answer": 2}`)
	args := []string{jobFile(t, twoTokens+"reward: number\ntasks: "+rows), "--out", newDir(t), "--resume"}
	_, want, errs := evaluated(t, args...)
	require.Regexp(t, `warning: 4 rollouts failed .* The first error`, errs)
	_, got, _ := evaluated(t, args...)
	require.JSONEq(t, want, got)
}

func TestAResumedEvaluationKnowsThatTheEnvironmentBroke(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	env := textFile(t, "env.py", `class Game:
    def reset(self, answer, **row):
        self.answer = answer
        return "go"
    def step(self, reply):
        return "", 1 / self.answer, True
`)
	rows := textFile(t, "t.jsonl", oneSum+`{"prompt": "0+0", "answer": 0}`)
	out := newDir(t)
	args := []string{jobFile(t, twoTokens+"env: {on_error: skip, path: "+env+"}\ntasks: "+rows), "--out", out, "--resume"}
	evaluated(t, args...)
	require.NoError(t, os.Remove(filepath.Join(out, "warnings.json"))) // a killed evaluation has not stored this warning
	_, _, errs := evaluated(t, args...)
	require.Contains(t, errs, "[env-broke]")
	require.NotContains(t, errs, "[reward-broke]")
}
