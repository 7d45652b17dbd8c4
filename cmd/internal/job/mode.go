package job

import (
	"context"

	"focus/env"
	"focus/internal/batch/engine"
	"focus/rollout"
)

// Mode has the steps of opening and playing a job that differ between an ordinary job ([Batch]), the job of a
// [Trainer], and a job on a worker ([Part]).
type Mode interface {
	runID(*Plan) rollout.RunID
	// mayChangeOnResume reports whether this mode lets a key change when a run is resumed, beyond the keys that may
	// always change.
	mayChangeOnResume(key string) bool

	// [Plan.Open] calls these four methods in this order.
	prepare(*Live)
	tasks(context.Context, *Plan, env.Env) (TaskSet, error)
	checkFirst(context.Context, *Source) error
	probe(context.Context, *Live) error

	// play runs the engine, and reports whether no task is left.
	play(context.Context, *running, *feed, engine.Config) (complete bool, err error)
}

// Batch is the mode of a job that plays all its tasks in their order, and then ends.
type Batch struct{}

func (Batch) runID(p *Plan) rollout.RunID {
	return rollout.RunID(rollout.DeriveID("run", string(p.JSON)))
}
func (Batch) mayChangeOnResume(string) bool { return false }
func (Batch) prepare(*Live)                 {}

func (Batch) tasks(ctx context.Context, p *Plan, e env.Env) (TaskSet, error) { return p.tasks(ctx, e) }
func (Batch) checkFirst(ctx context.Context, s *Source) error {
	return s.checkFirstRows(ctx, s.scorable)
}
func (Batch) probe(ctx context.Context, l *Live) error {
	return l.Plan.reused.open(ctx, l, l.Plan.Notice)
}

func (Batch) play(ctx context.Context, r *running, f *feed, c engine.Config) (complete bool, err error) {
	f.written = r.files.Rows.Trees()
	tasks, err := r.withMemory(ctx, f)
	if err != nil {
		return false, err
	}
	if r.memory != nil {
		c.NeverScored = r.memory.neverScored
		c.Memory = r.memory.memoryOf
		r.adviser.AwaitsShared = r.memory.awaitsShared.Load
	}
	err = r.runEngine(ctx, c, tasks, r)
	skipped, _ := f.skipped.Count()
	// A group that the engine has left unfinished is in none of these counts, so the run is not complete and --resume
	// plays that group.
	handled := len(r.files.Rows.Trees()) + skipped + int(r.rested.Load())
	return handled >= r.live.Schedule.Planned, err
}
