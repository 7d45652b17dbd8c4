package jobs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

func TestResume(t *testing.T) {
	dir := newDir(t)
	small := []string{"run", quickstart, "--out", dir, "--set", "tasks.count=2", "--set", "search.size=2"}
	code, first, errs := focus(t, append(small, "--resume")...)
	require.Equal(t, cmd.ExitDone, code, "without a run in the folder it starts one: %s", errs)

	code, _, errs = focus(t, small...)
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "continue it with --resume")

	code, again, errs := focus(t, append(small, "--resume")...)
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Contains(t, errs, "is complete: there is nothing to resume")
	for line := range strings.Lines(first) {
		if !strings.Contains(line, "/s") && !strings.HasPrefix(line, "bounded by") && !strings.HasPrefix(line, "mean time") && !strings.HasPrefix(line, "slowest") && !strings.HasPrefix(line, "run ") { // these describe the playing
			require.Contains(t, again, line, "the summary is that of the run")
		}
	}

	code, _, errs = focus(t, append(small, "--resume", "--set", "agent.max_steps=3")...)
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "agent.max_steps was 10 and is now 3")
	require.Equal(t, 1, strings.Count(errs, "\n"), errs)
}

// Rows of two versions of a reward must not get into one run.
func TestResumeWithOtherCodeIsRefused(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	code, dir := t.TempDir(), newDir(t)
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(code, name), []byte(text), 0o600))
	}
	write("score.py", "import rules\n\ndef compute_score(response, answer):\n    return rules.points(response)\n")
	write("rules.py", "def points(text):\n    raise KeyError('level')\n")
	file := jobFile(t, "tasks: {path: "+repository+"/examples/questions/tasks.jsonl, count: 3}\nreward: "+filepath.Join(code, "score.py")+
		"\npolicy: tinylm\nsearch: {kind: group, size: 2}\nagent: {max_tokens: 8}\n")
	args := []string{"run", file}
	status, _, errs := focus(t, append(args, "--out", dir)...)
	require.Equal(t, cmd.ExitNoScore, status, errs)

	write("rules.py", "def points(text):\n    return len(text)\n")
	status, _, errs = focus(t, append(args, "--out", dir, "--resume")...)
	require.Equal(t, cmd.ExitRefused, status, errs)
	require.Contains(t, errs, "rules.py has changed since the run was started")
	require.Contains(t, errs, "--reuse "+dir)

	sum := ran(t, append(args[1:], "--out", newDir(t), "--reuse", dir)...)
	require.GreaterOrEqual(t, int(sum.Replies.Replayed), 2, "the group at which the job stopped is not sampled again")
	require.Equal(t, sum.Finished, sum.Scored)
}
