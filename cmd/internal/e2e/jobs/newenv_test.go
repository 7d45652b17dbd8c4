package jobs

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

func TestNewEnvironmentPlaysAtOnce(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	code, out, errs := focus(t, "new", "env", "sums")
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Contains(t, out, "focus run sums/job.yaml")

	sum := ran(t, "sums/job.yaml", "--set", "python.workers=1")
	require.Equal(t, 24, sum.Scored)
	require.Greater(t, sum.Solved, 12, "the embedded model solves most tasks")
	require.DirExists(t, "runs/sums")

	require.NoError(t, os.WriteFile("tasks.jsonl", []byte(`{"prompt": "1 + 2", "answer": 3}`), 0o600))
	code, _, errs = focus(t, "run", "sums/job.yaml", "--out", "hidden", "--set", "python.workers=1")
	require.Equal(t, cmd.ExitRefused, code, errs)
	require.Contains(t, errs, "Write sums/tasks.jsonl for the one beside the job file")
}

func TestNewEnvironmentKeepsFiles(t *testing.T) {
	dir := t.TempDir()
	own := filepath.Join(dir, "env.py")
	require.NoError(t, os.WriteFile(own, []byte("mine"), 0o600))
	code, _, errs := focus(t, "new", "env", dir)
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "has files already")
	text, err := os.ReadFile(own)
	require.NoError(t, err)
	require.Equal(t, "mine", string(text))

	code, _, errs = focus(t, "new", "env", filepath.Join(dir, "a: b"))
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "use only letters")
}

// The first example of the README: a data set, a reward function and a job, in twelve lines. It runs
// from any folder.
func TestQuestionsExample(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	example, err := filepath.Abs(repository + "/examples/questions")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	sum := ran(t, filepath.Join(example, "job.yaml"), "--out", newDir(t))
	require.Equal(t, 24, sum.Scored)
	require.Positive(t, sum.Solved)
	lines := 0
	for _, name := range []string{"tasks.jsonl", "score.py", "job.yaml"} {
		text, err := os.ReadFile(filepath.Join(example, name))
		require.NoError(t, err)
		lines += bytes.Count(text, []byte("\n"))
	}
	require.LessOrEqual(t, lines, 12)
}

// A reward that raises an error on the model's text gives nothing, or 0 if the job says so.
func TestRewardThatRaises(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	allPrinted(t, "new", "env", "sums")
	require.NoError(t, os.WriteFile("score.py", []byte("def score(response, answer):\n    return int(response) / 0\n"), 0o600))
	job := jobFile(t, "tasks: sums/tasks.jsonl\nreward: [{path: score.py, on_error: zero}, {kind: exact, weight: 0.5}]\npolicy: tinylm\nagent: {max_tokens: 2}\npython: {workers: 1}\n")
	code, out, errs := focus(t, "run", job, "--out", "zero")
	require.Equal(t, cmd.ExitGaveUp, code, "a reward that never works is a mistake of the job")
	require.Contains(t, out, "broke for 24, which are scored 0")
	require.Contains(t, errs, "score.py:2: ")

	code, out, errs = focus(t, "run", job, "--out", "none", "--set", "reward={path: score.py, on_error: skip}")
	require.Equal(t, cmd.ExitGaveUp, code)
	require.Contains(t, out, "for 24 of them the reward broke")
	require.Contains(t, errs, "score.py:2: ")
	require.Equal(t, 1, strings.Count(errs, "Traceback"), errs)
}
