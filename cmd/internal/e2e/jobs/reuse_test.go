package jobs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

// The example of docs/guides/tasks.md: a finished run with another reward.
func TestReuseWithAnotherReward(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(repository)
	old, dir := newDir(t), newDir(t)
	first := ran(t, "examples/questions/job.yaml", "--out", old)
	code, out, errs := focus(t, "run", "examples/questions/job.yaml", "--reuse", old, "--out", dir, "--set", "reward.path=examples/questions/close.py")
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Contains(t, errs, "this job should need no new replies from the model\n")
	require.Contains(t, out, "24 came from the reused run, 0 from the log of this run and 0 from the model")
	require.Contains(t, out, "mean 0.622; above 0.5 in 15 of 24 rollouts")

	// A run that reused another one can be reused too.
	third := ran(t, "examples/questions/job.yaml", "--reuse", dir, "--out", newDir(t))
	require.Equal(t, first.Verified.Digest, third.Verified.Digest)
	require.Zero(t, third.Replies.Asked)
}

// Only what is new is asked for.
func TestReuseWithNewRollouts(t *testing.T) {
	slowtest.Mark(t)
	small := []string{quickstart, "--set", "search.size=2"}
	old := newDir(t)
	ran(t, append(small, "--out", old, "--set", "tasks.count=2")...)
	more := append(small, "--set", "tasks.count=3")
	want := ran(t, append(more, "--out", newDir(t))...)
	got := ran(t, append(more, "--out", newDir(t), "--reuse", old)...)
	require.Equal(t, want.Verified.Digest, got.Verified.Digest)
	require.Positive(t, got.Replies.Reused)
	require.Positive(t, got.Replies.Asked)
	require.Equal(t, want.Replies.Asked, got.Replies.Asked+got.Replies.Reused)
}

// A job that needs no new replies needs no server.
func TestReuseWithoutAServer(t *testing.T) {
	slowtest.Mark(t)
	old, lost := newDir(t), newDir(t)
	small := []string{"--set", "tasks.count=2", "--set", "search.size=2"}
	var over []string
	t.Run("with the server", func(t *testing.T) {
		over = append(overServer(served(t)), small...)
		ran(t, append(over, "--out", old)...)
	})
	code, _, errs := focus(t, append([]string{"run", "--reuse", old, "--out", newDir(t), "--set", "credit=rloo"}, over...)...)
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Contains(t, errs, "so it starts without a server")

	code, _, errs = focus(t, append([]string{"run", "--reuse", old, "--out", newDir(t), "--set", "agent.max_steps=3"}, over...)...)
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "no server answers")
	require.Contains(t, errs, "may not be enough: agent.max_steps was 10 and is now 3")

	// The old run has lost its last replies.
	log := filepath.Join(old, "replies", "000000.log")
	info, err := os.Stat(log)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(log, info.Size()-10))
	code, _, errs = focus(t, append([]string{"run", "--reuse", old, "--out", lost}, over...)...)
	require.Equal(t, cmd.ExitGaveUp, code, errs)
	require.Contains(t, errs, "start the server and continue with --resume")
	sum := ran(t, append(append(overServer(served(t)), small...), "--out", lost, "--reuse", old, "--resume")...)
	require.EqualValues(t, 1, sum.Replies.Asked)
	require.Zero(t, sum.Failed)
	require.Equal(t, 4, sum.Finished)
}

func TestReuseIsRefused(t *testing.T) {
	old := newDir(t)
	small := []string{"run", quickstart, "--set", "tasks.count=1", "--set", "search.size=1"}
	code, _, errs := focus(t, append(small, "--out", old)...)
	require.Equal(t, cmd.ExitDone, code, errs)
	for want, args := range map[string][]string{
		"it is not the folder of a run":         {"--reuse", t.TempDir(), "--out", newDir(t)},
		"the new run needs another folder":      {"--reuse", old, "--out", old},
		"chat template ":                        {"--reuse", old, "--out", newDir(t), "--set", "policy.template=chatml"},
		"logprob mode raw instead of processed": {"--reuse", old, "--out", newDir(t), "--set", "policy.logprobs=raw"},
	} {
		code, _, errs := focus(t, append(small, args...)...)
		require.Equal(t, cmd.ExitRefused, code)
		require.Contains(t, errs, want)
	}
}
