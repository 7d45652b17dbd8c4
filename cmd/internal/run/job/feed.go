package job

import (
	"context"
	"errors"
	"fmt"
	"io"

	"focus/cmd/internal/run/order"
	"focus/cmd/internal/run/rundir"
	"focus/internal/replies"
	"focus/internal/secret"
	"focus/rollout"
)

// feed gives the engine the tasks of the job that are not written yet.
type feed struct {
	sources  Sources
	schedule *Schedule
	order    *order.Order
	left     int
	// written are the trees from before the run was resumed.
	written map[rollout.TreeID]bool
	log     *replies.Log
	skipped *rundir.Skipped
	// dir is the folder of the run.
	dir string
}

// Done does nothing: the manifest says what a resumed run plays again.
func (f *feed) Done(rollout.TaskID, error) {}

func (f *feed) Next(ctx context.Context) (rollout.Task, error) {
	for f.left > 0 {
		f.left--
		if t, playable, err := f.task(ctx, f.order.Next()); playable || err != nil {
			return t, err
		}
	}
	return rollout.Task{}, f.end()
}

// end returns the error after the last task.
func (f *feed) end() error {
	if n, first := f.skipped.Count(); n == f.schedule.Planned {
		return fmt.Errorf("every task was skipped; the first: %s", first)
	}
	return io.EOF
}

// task returns a task after its checks. It is not playable if it is written or skipped.
func (f *feed) task(ctx context.Context, p order.Pick) (t rollout.Task, playable bool, err error) {
	s := f.sources[p.Source]
	t, written := f.writtenWithPictures(p)
	if !written {
		t, err = f.read(ctx, p)
		written = err == nil && f.written[s.Plan.seed().Tree(t)]
	}
	if written {
		// Its group is in the manifest. Playing it again would write its rows twice.
		f.log.Forget(t.Key())
		return t, false, ctx.Err()
	}
	if err == nil {
		if err := f.keepsPictures(p, t); err != nil {
			return t, false, s.Plan.named(err)
		}
		err = s.check(ctx, p.Row, t)
	}
	switch {
	case err == nil || ctx.Err() != nil:
		return t, err == nil, ctx.Err()
	case outage(err):
		// The row may be good, for example while the server of a reward is down. Skipping would lose it for ever.
		return t, false, s.Plan.named(err)
	case s.skips(err):
		return t, false, f.skipped.Add(t, errors.New(secret.Of(ctx).Scrub(err.Error())))
	}
	return t, false, fmt.Errorf("%w; %w", s.Plan.named(err), ErrBadRow)
}
