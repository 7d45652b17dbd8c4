package cluster

import (
	"cmp"
	"context"
	"errors"

	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// workerLogLimit limits the logs of a worker.
const workerLogLimit rundir.SizeLimit = 1 << 30

// workerJob is a job that a worker has opened.
type workerJob struct {
	*job.Live
	Engine job.Engine
}

// open opens the job on a worker. It refuses other code or another model than the owner's. before has the
// counts of the run so far.
func (a *Assignment) open(ctx context.Context, r *job.Registry, at workerSetup, before tally.Tally) (*workerJob, error) {
	p, err := a.plan(r, at)
	if err != nil {
		return nil, err
	}
	ctx = p.Hiding(ctx)
	l, err := p.Open(ctx)
	if err != nil && isOutage(err) {
		return nil, outageAtOpen{err, p.Config.Run.OutageWait}
	}
	if err != nil {
		return nil, err
	}
	// The log of replies keeps the header of the start, but the policy must be the one that the owner has now.
	now := a.Part
	now.Header.Model = cmp.Or(at.Adapter, a.Header.Model)
	var c job.Engine
	err = errors.Join(now.Same(l), a.hasVariables(ctx, l.Python()))
	if err == nil {
		c, err = a.Begin(ctx, l, at.Dir, workerLogLimit, before)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return &workerJob{l, c}, nil
}

// Progress returns what the worker's groups do not count.
func (a *workerJob) Progress() rundir.Progress {
	p := rundir.Progress{InFlight: a.Engine.Adviser.Count.InFlight.Load(), Replies: a.Engine.Log.Counts()}
	a.AddServers(&p, a.Engine.OutageWait)
	return p
}

// warn gives the warnings that the owner cannot find in the counts.
func (a *workerJob) warn() {
	a.Gather()
	a.Plan.Warnings.Warn(notice.ServerGone, job.GoneWarning(a.Engine.OutageWait))
}

// stoppingWarnings returns the warning that stops the job, if the worker has given one. It goes with each group,
// because the owner could write the group before the worker's next report arrives.
func (a *workerJob) stoppingWarnings(ctx context.Context) []notice.Warning {
	a.Gather()
	fatal, ok := errors.AsType[*notice.FatalError](a.Plan.Warnings.Err())
	if !ok {
		return nil
	}
	return notice.Scrubbed([]notice.Warning{fatal.Warning}, secret.Of(a.Plan.Hiding(ctx)).Scrub)
}
