package job

import (
	"context"
	"errors"
	"fmt"

	"focus/internal/sandbox"
	"focus/internal/sandbox/served"
	"focus/rollout"
)

// The owner of a run with workers makes no sandbox. Each worker opens the job with all checks of one machine,
// apart from those of rows. The owner asks a worker for these, and then decides as on one machine.

// hasWorkers reports whether other processes play the tasks.
func (p *Plan) hasWorkers() bool {
	_, alone := p.Workers.(thisProcess)
	return !alone
}

// pythonEnviron returns the variables that the module focus_sandbox reads.
func (p *Plan) pythonEnviron() []string {
	variables := served.Environ(p.Config.Sandbox.Config(nil))
	if p.hasWorkers() {
		variables = append(variables, served.Elsewhere)
	}
	return variables
}

// scorableAnywhere is scorable that asks a worker if the check needs a sandbox. It waits for one to join.
func (s *Source) scorableAnywhere(ctx context.Context, tasks ...rollout.Task) error {
	err := s.scorable(tasks...)
	if errors.Is(err, sandbox.ErrElsewhere) {
		return s.Plan.Workers.CheckRows(ctx, tasks)
	}
	return err
}

// Scorable refuses tasks of one source that its rewards cannot score. A worker calls it for its owner.
func (ss Sources) Scorable(tasks []rollout.Task) error { return ss.Of(tasks[0]).scorable(tasks...) }

// checkFirstRowsOnWorkers completes the check of the first rows, before a task is played.
func (ss Sources) checkFirstRowsOnWorkers(ctx context.Context) error {
	for _, s := range ss {
		if !s.firstUnchecked {
			continue
		}
		err := s.checkFirstRows(ctx, func(tasks ...rollout.Task) error { return s.scorableAnywhere(ctx, tasks...) })
		if err != nil {
			return Refused(fmt.Errorf("%s: %w", s.Plan.file, s.Plan.named(err)))
		}
	}
	return nil
}

// CheckOnWorkers completes the check of tasks from [Driven.TasksOf]. Workers join only after [Driver].Begin has returned.
func (d Driven) CheckOnWorkers(ctx context.Context, tasks []rollout.Task) error {
	if !d.Plan.hasWorkers() {
		return nil
	}
	return d.Sources.Of(tasks[0]).scorableAnywhere(ctx, tasks...)
}

// UncheckedError is the refusal of a worker in a check that the owner has left to it. Other machines would most
// likely refuse the job too.
type UncheckedError struct{ error }

func (e UncheckedError) Unwrap() error { return e.error }

// asUnchecked marks the error of a check that an owner can leave to its workers.
func (p *Plan) asUnchecked(err error) error {
	part, isWorker := p.Mode.(Part)
	// An outage, or a machine without sandboxes, says nothing about the job.
	if err == nil || !isWorker || !part.Unchecked || outage(err) || served.Unavailable(err) {
		return err
	}
	return UncheckedError{err}
}

// probeError is asUnchecked for the probe of an environment, which also finds out whether sandboxes work.
func (p *Plan) probeError(err error) error {
	named := p.Config.Env.Under(err)
	if errors.As(err, new(sandbox.UnfitError)) || outage(err) {
		return named
	}
	return p.asUnchecked(named)
}
