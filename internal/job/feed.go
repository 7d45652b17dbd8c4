package job

import (
	"context"
	"fmt"
	"io"
	"iter"

	"focus/internal/order"
	"focus/internal/replies"
	"focus/internal/rundir"
	"focus/rollout"
)

// Tasks returns the tasks of the job in their order. A row that cannot be read has an error.
func (l *Live) Tasks() iter.Seq2[rollout.Task, error] {
	return func(yield func(rollout.Task, error) bool) {
		o := l.order()
		for range l.Planned {
			if p := o.Next(); !yield(l.Sources[p.Source].task(p.Row, p.Epoch)) {
				return
			}
		}
	}
}

// feed gives the engine the tasks of the job that are not written yet.
type feed struct {
	live  *Live
	order *order.Order
	left  int
	// written are the trees from before the run was resumed.
	written map[rollout.TreeID]bool
	log     *replies.Log
	skipped *rundir.Skipped
}

// Done does nothing: the manifest says what a resumed run plays again.
func (f *feed) Done(rollout.TaskID, error) {}

func (f *feed) Next(ctx context.Context) (rollout.Task, error) {
	for f.left > 0 {
		f.left--
		p := f.order.Next()
		s := f.live.Sources[p.Source]
		t, err := s.task(p.Row, p.Epoch)
		if err == nil && f.written[s.Plan.seed().Tree(t)] {
			f.log.Forget(t.Key())
			continue
		}
		if err == nil {
			err = s.check(ctx, p.Row, t)
		}
		if err == nil || ctx.Err() != nil {
			return t, ctx.Err()
		}
		if !s.skips(err) {
			return t, fmt.Errorf("%w; %w", s.Plan.named(err), ErrBadRow)
		}
		if err := f.skipped.Add(t, err); err != nil {
			return t, err
		}
	}
	if n, first := f.skipped.Count(); n == f.live.Planned {
		return rollout.Task{}, fmt.Errorf("every task was skipped; the first: %s", first)
	}
	return rollout.Task{}, io.EOF
}
