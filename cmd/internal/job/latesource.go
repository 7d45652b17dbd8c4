package job

import (
	"context"
	"maps"

	"focus/internal/batch/rundir"
	"focus/rollout"
)

// This file opens a source without tasks of its own. Its player needs a task, so it waits for the trainer's first rows.
// In a mixture, the other sources may play by then, also on workers.

// openForRows opens the player of a source, once its first rows have come.
func (l *Live) openForRows(ctx context.Context, s *Source, rows TaskSet, first rollout.Task) error {
	l.opening.Lock()
	defer l.opening.Unlock()
	s.Tasks = rows
	s.first = first
	if err := l.checker.checkStrategy(s); err != nil {
		return err
	}
	err := l.openPlayer(ctx, s, Deps{Seed: l.Plan.Config.Seed, Run: l.Plan.RunID(), Python: l.python, Sandboxes: &l.sandboxes, Context: ctx, Warnings: l.Plan.Warnings})
	if err != nil {
		s.Player = nil // the next rows try again
	}
	return err
}

// Opening is what the coordinator has decided from the first rows of a source. Its workers must decide alike.
type Opening struct {
	RowTools   bool
	RootWeight rundir.RootWeight
}

// OpeningOf returns the [Opening] of the source of a task that is ready to play.
func (l *Live) OpeningOf(t rollout.Task) Opening {
	s := l.Sources.Of(t)
	return Opening{s.agent.RowTools, rundir.RootWeight(s.RootWeight)}
}

// OpenFor opens the source of a task on a worker, if that source had no rows when the workers were called. Call it from
// one goroutine at a time.
func (l *Live) OpenFor(ctx context.Context, t rollout.Task, o Opening) error {
	s := l.Sources.Of(t)
	if s.Player != nil {
		return nil
	}
	ctx = l.Plan.Hiding(ctx)
	weights := map[string]rundir.RootWeight{t.Source: o.RootWeight}
	maps.Copy(weights, l.Plan.rootWeights)
	l.Plan.rootWeights = weights
	if err := s.checkOnWorker(ctx, t); err != nil {
		return s.Plan.withSourceName(err)
	}
	return s.Plan.withSourceName(l.openForRows(ctx, s, firstTask{t, o.RowTools}, t))
}
