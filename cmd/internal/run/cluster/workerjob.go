package cluster

import (
	"context"
	"errors"
	"slices"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/run/tally"
)

// workerLogLimit limits the logs of a worker.
const workerLogLimit rundir.SizeLimit = 1 << 30

// workerJob is a job that a worker has opened.
type workerJob struct {
	*job.Live
	Engine engine.Config
	// knownNotes has the notes that the owner has too, or that were sent to it.
	knownNotes []string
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
	if err != nil {
		return nil, err
	}
	var c engine.Config
	err = errors.Join(a.Same(l), a.hasVariables(ctx, l.Python()))
	if err == nil {
		c, err = a.Begin(ctx, l, at.Dir, workerLogLimit, before)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return &workerJob{l, c, a.KnownNotes(l)}, nil
}

// Progress returns what the worker's groups do not count.
func (a *workerJob) Progress() rundir.Progress {
	p := rundir.Progress{InFlight: a.Engine.Count.InFlight.Load(), Replies: a.Engine.Log.Counts()}
	a.AddServers(&p, a.Engine.OutageWait)
	return p
}

// News returns the new warnings. One goroutine calls it.
func (a *workerJob) News() []string {
	news := slices.DeleteFunc(a.Notes(), func(note string) bool { return slices.Contains(a.knownNotes, note) })
	if gone := job.GoneWarning(a.Engine.OutageWait); gone != "" && !slices.Contains(a.knownNotes, "gone") {
		news = append(news, gone)
		a.knownNotes = append(a.knownNotes, "gone")
	}
	a.knownNotes = append(a.knownNotes, news...)
	return append(news, a.Python().Warnings()...)
}
