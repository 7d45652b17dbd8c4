package job

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"focus/internal/base/secret"
	"focus/internal/engine"
	"focus/internal/replies"
	"focus/internal/rundir"
	"focus/internal/tally"
)

// workerRoom limits the logs of a worker.
const workerRoom rundir.Room = 1 << 30

// Assigned is a job that a worker has opened.
type Assigned struct {
	*Live
	Engine engine.Config
	// told has the notes that the owner has too.
	told []string
}

// Open opens the job on a worker. It refuses other code or another model than the owner's. before has the
// counts of the run so far.
func (a *Assignment) Open(ctx context.Context, r *Registry, at Place, before tally.Tally) (*Assigned, error) {
	p, err := a.plan(r, at)
	if err != nil {
		return nil, err
	}
	ctx = p.hiding(ctx)
	l, err := p.Open(ctx)
	if err != nil {
		return nil, err
	}
	var log *replies.Log
	if err = errors.Join(a.same(l), a.hasVariables(ctx, l), l.keepSessions(ctx, at.Dir)); err == nil {
		log, err = replies.Open(filepath.Join(at.Dir, rundir.RepliesName), a.Header)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	log.RotateBytes, log.Exported = workerRoom.Replies(), true
	printed := secret.Of(ctx).Log(rundir.Printed(filepath.Dir(at.Dir), workerRoom))
	l.python.LogTo(printed)
	l.closers = append(slices.Insert(l.closers, 0, printed.Close), log.Close)
	return &Assigned{l, l.engine(log, tally.TotalsFrom(before)), l.Notes()}, nil
}

func (a *Assignment) same(l *Live) error {
	code := l.python.Files()
	for _, name := range slices.Sorted(maps.Keys(a.Code)) {
		if sum, loaded := code[name]; loaded && sum != a.Code[name] {
			return fmt.Errorf("%s is not the file that the owner has loaded: install the same version here, or start the owner again", name)
		}
	}
	now := replies.HeaderOf(l.Policy)
	now.Weights = a.Header.Weights // they can change during a run
	if changed := describe(a.Header.Differences("", now)); changed != "" {
		return fmt.Errorf("the model is not that of the owner: %s", changed)
	}
	return nil
}

// Hiding returns a context in which the secrets of the job are hidden.
func (a *Assigned) Hiding(ctx context.Context) context.Context { return a.Plan.hiding(ctx) }

// Starved reports whether the worker needs more cores than it has.
func (a *Assigned) Starved() bool { return a.starved() }

// Progress returns what the worker's groups do not count.
func (a *Assigned) Progress() rundir.Progress {
	p := rundir.Progress{InFlight: a.Engine.Count.InFlight.Load(), Replies: a.Engine.Log.Counts()}
	a.addServers(&p, a.Engine.Patience)
	return p
}

// News returns the new warnings. One goroutine calls it.
func (a *Assigned) News() []string {
	news := slices.DeleteFunc(a.Notes(), func(note string) bool { return slices.Contains(a.told, note) })
	if gone := goneWarning(a.Engine.Patience); gone != "" && !slices.Contains(a.told, "gone") {
		news, a.told = append(news, gone), append(a.told, "gone")
	}
	a.told = append(a.told, news...)
	return append(news, a.python.Warnings()...)
}
