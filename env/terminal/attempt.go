package terminal

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"focus/env/terminal/internal/termtask"
	"focus/internal/client/downloads"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/internal/task/filediff"
	"focus/rollout"
)

// opener returns what an agent program uses to open and score the sandbox of a task, in place of the tools.
func (e *Env) opener() *sandbox.TaskOpener {
	return &sandbox.TaskOpener{
		Env: e, Open: e.openAttempt, Downloads: e.downloadCounts, Scored: e.scored,
		TempDir: func() (string, error) { return e.host().TempDir() },
	}
}

func (e *Env) scored(task rollout.Task) bool {
	t, err := e.parse(task)
	return err == nil && t.Scored()
}

func (e *Env) downloadCounts() downloads.Counts {
	if e.runner == nil || e.host() == nil {
		return nil
	}
	return e.host().DownloadCounts()
}

// openAttempt opens the sandbox in which an agent program works on a task. It implements [sandbox.TaskOpener].Open.
func (e *Env) openAttempt(ctx context.Context, task rollout.Task, log *replies.Answers, gitDates []int64, mounts ...string) (*sandbox.TaskAttempt, error) {
	t, err := e.read(task)
	if err != nil {
		return nil, blame.Mark(blame.Refused, err)
	}
	var box *sandbox.Box
	if e.job.Branches {
		box, gitDates, err = e.startForBranches(ctx, task, log, gitDates, mounts)
	} else {
		box, _, err = (&group{env: e, task: t}).start(ctx, mounts...)
	}
	if err != nil {
		return nil, err
	}
	if err := e.runner.LinkModel(ctx, t, box); err != nil {
		box.Close()
		return nil, err
	}
	return &sandbox.TaskAttempt{
		Box:       box,
		GitDates:  gitDates,
		AgentTime: cmp.Or(e.limits().EpisodeTime, t.AgentTime),
		Diffs:     func(home string) []rollout.FileDiff { return diffsOfAttempt(box, home) },
		Verify:    func(ctx context.Context) (*rollout.Transition, error) { return e.verifyAttempt(ctx, t, box) },
	}, nil
}

// startForBranches returns a sandbox after the setup of a task, and the times at which the setup has called git. A
// branch needs the very files of its parent, and two runs of a setup can differ, so the rollouts share one run of the
// setup where they can.
func (e *Env) startForBranches(ctx context.Context, task rollout.Task, log *replies.Answers, ofParent []int64, mounts []string) (*sandbox.Box, []int64, error) {
	g, err := e.groupOf(task, log)
	if err != nil {
		return nil, nil, err
	}
	box, shared, err := g.startTask(ctx, g.task.WithGitDates(ofParent), mounts...)
	if err != nil {
		return nil, nil, err
	}
	dates, err := termtask.GitDates(ctx, box)
	if err != nil {
		box.Close()
		return nil, nil, err
	}
	if shared && g.inRun && ofParent != nil && !slices.Equal(dates, ofParent) {
		// After a resume, a new rollout has run the setup again, so its commits differ from the parent's. Calling again
		// without a log gives the branch a setup of its own.
		box.Close()
		return e.startForBranches(ctx, task, nil, ofParent, mounts)
	}
	return box, dates, nil
}

// diffsOfAttempt returns the changes that an agent program has made to the files of its sandbox. It implements
// [sandbox.TaskAttempt].Diffs.
func diffsOfAttempt(box *sandbox.Box, home string) []rollout.FileDiff {
	changes, err := box.Diff(filediff.MaxRollout, home)
	if err != nil {
		// Diffs are only for people to read, so an error does not fail the rollout. If the sandbox is broken, the tests
		// find out whose fault that is.
		return []rollout.FileDiff{{Missing: filediff.Unreadable}}
	}
	return diffsOf(changes)
}

// verifyAttempt runs the task's tests after an agent program has ended. It implements [sandbox.TaskAttempt].Verify.
func (e *Env) verifyAttempt(ctx context.Context, t *termtask.Task, box *sandbox.Box) (*rollout.Transition, error) {
	var last answer
	_, err := box.Busy(ctx) // any call to the sandbox shows whether it still lives
	switch {
	case errors.Is(err, sandbox.ErrEnded):
		// A command of the model has ended the sandbox, so no test can run. That is a 0, as in the built-in agent loop.
		last, err = asAnswer(last, err)
	case err == nil && t.Scored():
		err = e.work(ctx, func() (err error) {
			last, err = e.verify(ctx, t, box)
			return err
		})
	}
	if err == nil && !t.Scored() {
		// The task has no tests. The job's own rewards must not score a rollout with a failed download either.
		err = e.runner.ModelOutage(ctx, t, box)
	}
	if err != nil {
		return nil, err
	}
	tr := &rollout.Transition{Done: true}
	last.writeOutcome(t, tr)
	return tr, nil
}
