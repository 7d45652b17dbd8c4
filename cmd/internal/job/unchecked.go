package job

import (
	"context"
	"errors"
	"fmt"

	"focus/internal/sandbox"
	"focus/internal/sandbox/served"
	"focus/rollout"
)

// The coordinator of a run with workers makes no sandbox. Each worker makes all checks at the start that a job on one
// machine makes, except the checks of rows. The coordinator asks a worker to check the rows that need a sandbox, and
// then decides as a job on one machine would.

// hasWorkers reports whether other processes play the tasks.
func (p *Plan) hasWorkers() bool {
	_, alone := p.Workers.(thisProcess)
	return !alone
}

// pythonEnviron returns the environment variables that the Python module focus_sandbox reads.
func (p *Plan) pythonEnviron() []string {
	variables := served.Environ(p.Config.Sandbox.Config(nil))
	if p.hasWorkers() {
		variables = append(variables, served.Elsewhere)
	}
	return variables
}

// scorableAnywhere refuses tasks that a reward cannot score. If that check needs a sandbox on a worker, it asks a
// worker, and waits for one to join if necessary.
func (s *Source) scorableAnywhere(ctx context.Context, tasks ...rollout.Task) error {
	err := s.scorable(tasks...)
	if errors.Is(err, sandbox.ErrElsewhere) {
		return s.Plan.Workers.CheckRows(ctx, tasks)
	}
	return err
}

// Scorable refuses tasks of one source that the rewards of that source cannot score. A worker calls it when the
// coordinator asks.
func (ss Sources) Scorable(tasks []rollout.Task) error { return ss.Of(tasks[0]).scorable(tasks...) }

// checkFirstRowsOnWorkers asks a worker for the checks of each source's first rows that need a sandbox. It is called
// before any task is played.
func (ss Sources) checkFirstRowsOnWorkers(ctx context.Context) error {
	for _, s := range ss {
		if !s.firstUnchecked {
			continue
		}
		err := s.checkFirstRows(ctx, func(tasks ...rollout.Task) error { return s.scorableAnywhere(ctx, tasks...) })
		if err != nil {
			return Refused(fmt.Errorf("%s: %w", s.Plan.file, s.Plan.withSourceName(err)))
		}
	}
	return nil
}

// CheckOnWorkers asks a worker for the checks of tasks from [Driven.TasksOf] that need a sandbox. Do not call it within
// [Driver].Begin, because workers join only after that has returned.
func (d Driven) CheckOnWorkers(ctx context.Context, tasks []rollout.Task) error {
	if !d.Plan.hasWorkers() {
		return nil
	}
	return d.Sources.Of(tasks[0]).scorableAnywhere(ctx, tasks...)
}

// UncheckedError says that a worker has refused the job in a check that the coordinator has left to it. Other workers
// would most likely refuse the job too.
type UncheckedError struct{ error }

func (e UncheckedError) Unwrap() error { return e.error }

// asUnchecked returns the error of a check as an [UncheckedError], if this process is a worker and the coordinator has
// left checks to it.
func (p *Plan) asUnchecked(err error) error {
	part, isWorker := p.Mode.(Part)
	// An outage, or a machine without sandboxes, says nothing about the job.
	if err == nil || !isWorker || !part.Unchecked || isOutage(err) || served.Unavailable(err) {
		return err
	}
	return UncheckedError{err}
}

// probeError returns the error for a failed probe of the environment. On a worker that can be an [UncheckedError],
// unless the probe has found an outage or a machine that is unfit for sandboxes.
func (p *Plan) probeError(err error) error {
	named := p.Config.Env.Under(err)
	if errors.As(err, new(sandbox.UnfitError)) || isOutage(err) {
		return named
	}
	return p.asUnchecked(named)
}
