package terminal

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/internal/resume/outside"
	"focus/internal/resume/replies"
	"focus/rollout"
)

func openLog(t *testing.T, dir string) *replies.Log {
	log, err := replies.Open(filepath.Join(dir, "replies"), replies.Header{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, log.Close()) })
	return log
}

// A rollout has a running sandbox, and the log has an answer that continues the very same point.
func TestARunningSandboxTakesNoLoggedAnswer(t *testing.T) {
	dir := t.TempDir()
	log := openLog(t, dir).Answers(t.Context(), "a", "0")
	running := begin(log, t, opened(t, Config{}, dir), needsFile)
	running.says("true")
	running.fork(log).says("touch done")

	running.says("touch done")
	require.Equal(t, "done\nold\n", running.says("ls"), "the command has run in this sandbox too")
}

func TestRolloutsShareTheSetupOnlyIfItLeavesNoProcess(t *testing.T) {
	for _, c := range []struct {
		name, setup string
		inRun       bool
		shared      bool
	}{
		{name: "in a run", inRun: true, shared: true},
		{name: "outside a run"},
		{name: "a setup that starts a server", setup: "; sleep 1000 &", inRun: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			e := opened(t, Config{}, dir)
			log := openLog(t, dir)
			var luck []string
			for _, branch := range []string{"0", "1"} {
				var answers *replies.Answers
				if c.inRun {
					answers = log.Answers(t.Context(), "a", branch)
				}
				p := begin(answers, t, e, `{"setup": "echo $SRANDOM$SRANDOM > luck`+c.setup+`", "test": "false"}`)
				require.Equal(t, c.setup == "", outside.Forkable(p.Workspace))
				luck = append(luck, p.says("cat luck"))
			}
			require.Equal(t, c.shared, luck[0] == luck[1], luck)
		})
	}
}

func TestHowLongASnapshotStays(t *testing.T) {
	dir := t.TempDir()
	e := opened(t, Config{}, dir)
	log := openLog(t, dir)
	stored := func() int {
		e.removing.Wait()
		all, err := filepath.Glob(filepath.Join(dir, "boxes", "kept", "*", "*", "manifest"))
		require.NoError(t, err)
		return len(all)
	}
	p := begin(log.Answers(t.Context(), "a", "0"), t, e, needsFile)
	p.says("echo 1 > f")
	checkpoint := p.fork(log.Answers(t.Context(), "a", "0"))
	p.says("echo 2 > f")
	require.Equal(t, 2, stored(), "the checkpoint needs the first one")
	outside.Discard(checkpoint.Workspace)
	require.Equal(t, 1, stored())
	require.NoError(t, p.Close())
	require.Equal(t, 1, stored(), "a retry goes on from the last one")

	retry := begin(log.Answers(t.Context(), "a", "0"), t, e, needsFile)
	retry.says("echo 1 > f")
	retry.says("echo 2 > f")
	require.Equal(t, "2\n", retry.says("cat f"))
	require.False(t, e.runner.Warnings.Has(notice.EnvReplay, ""), "no command ran twice")
	retry.step(rollout.Text{})
	require.Zero(t, stored(), "the tests have run")

	outsideRun := begin(nil, t, e, needsFile)
	outsideRun.says("echo 1 > f")
	require.NoError(t, outsideRun.Close())
	require.Zero(t, stored(), "nobody goes on without a log")
}

func TestEachRunOfACommandHasItsOwnAnswer(t *testing.T) {
	dir := t.TempDir()
	e := opened(t, Config{}, dir)
	log := openLog(t, dir).Answers(t.Context(), "a", "0")
	for _, play := range []string{"the sandbox", "the log"} {
		p := begin(log, t, e, needsFile)
		for _, want := range []string{"1\n", "2\n", "3\n"} {
			require.Equal(t, want, p.says("echo >>f; wc -l <f"), play)
		}
		require.NoError(t, p.Close())
	}
}

func TestSnapshotsOutliveTheProcessUntilAllTasksAreFinished(t *testing.T) {
	for _, c := range []struct {
		name     string
		finished []rollout.TaskID
		stay     bool
	}{
		{"no task", nil, true},
		{"one of two", []rollout.TaskID{"a"}, true},
		{"both", []rollout.TaskID{"a", "b"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			e := opened(t, Config{}, dir)
			log := openLog(t, dir)
			for _, id := range []rollout.TaskID{"a", "b"} {
				task := taskOf(needsFile)
				task.ID = id
				_, err := e.groupOf(task, log.Answers(t.Context(), id, "0"))
				require.NoError(t, err)
			}
			for _, id := range c.finished {
				log.Finish(id)
			}
			require.NoError(t, e.close())
			stores, err := filepath.Glob(filepath.Join(dir, "boxes", "kept", "*"))
			require.NoError(t, err)
			require.Equal(t, c.stay, len(stores) > 0, stores)
		})
	}
}

func TestTwoLogsShareNoGroup(t *testing.T) {
	e := opened(t, Config{}, t.TempDir())
	groupIn := func(log *replies.Log, branch string) *group {
		g, err := e.groupOf(taskOf(needsFile), log.Answers(t.Context(), "a", branch))
		require.NoError(t, err)
		return g
	}
	first, second := replies.InMemory(), replies.InMemory()
	ends, stays := groupIn(first, "0"), groupIn(second, "0")
	require.NotSame(t, ends, stays)
	first.Finish("a")
	require.Same(t, stays, groupIn(second, "1"))
	second.Forget("a")
	require.Empty(t, e.groups)
}

// After a standstill of focus the rollout is repeated, and must not find the command's timeout in the log.
func TestADoubtfulAnswerIsNotLogged(t *testing.T) {
	dir := t.TempDir()
	e := opened(t, Config{}, dir)
	log := openLog(t, dir)
	answers := log.Answers(t.Context(), "a", "0")
	p := begin(answers, t, e, needsFile)
	first := p.says("echo $SRANDOM | tee f")
	stoodStill := errors.New("stood still")
	answers.Doubt = func() error { return stoodStill }
	_, _, err := e.Step(t.Context(), p.Session, bash("cat f"))
	require.ErrorIs(t, err, stoodStill)
	require.NoError(t, p.Close())

	answers = log.Answers(t.Context(), "a", "0")
	ran := 0
	answers.Doubt = func() error {
		ran++
		return nil
	}
	retry := begin(answers, t, e, needsFile)
	require.Equal(t, first, retry.says("echo $SRANDOM | tee f"))
	require.Equal(t, first, retry.says("cat f"))
	require.Equal(t, 1, ran, "only the second command has run again")
}
