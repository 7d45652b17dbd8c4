package job

import (
	"context"
	"errors"
	"fmt"
	"io"

	"focus/cmd/internal/job/order"
	"focus/internal/batch/rundir"
	"focus/internal/fault/secret"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// feed gives the engine the tasks of the job that are not written yet.
type feed struct {
	sources  Sources
	schedule *Schedule
	order    *order.Order
	left     int
	// written has the ids of the trees that were written before the run was resumed.
	written map[rollout.TreeID]bool
	log     *replies.Log
	skipped *rundir.Skipped
	// dir is the folder of the run.
	dir string
}

// Done does nothing, because the manifest of the run says which tasks a resumed run plays again.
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

// end returns the error with which the feed ends after its last task: io.EOF, unless every task was skipped.
func (f *feed) end() error {
	if n, first := f.skipped.Count(); n == f.schedule.Planned {
		return fmt.Errorf("every task was skipped; the first: %s", first)
	}
	return io.EOF
}

// task reads and checks the task that the order of tasks has picked. playable is false if the group of that task is
// written already, or if the task is skipped.
func (f *feed) task(ctx context.Context, p order.Pick) (t rollout.Task, playable bool, err error) {
	s := f.sources[p.Source]
	t, written := f.writtenWithPictures(p)
	if !written {
		t, err = f.read(ctx, p)
		written = err == nil && f.written[s.Plan.seed().Tree(t)]
	}
	if written {
		// The group of this task is in the manifest of the run. Playing the task again would write its rows twice.
		f.log.Forget(t.Key())
		f.log.Settle(t.Key())
		return t, false, ctx.Err()
	}
	if err == nil {
		if err := f.checkSamePictures(p, t); err != nil {
			return t, false, s.Plan.withSourceName(err)
		}
		err = s.checkBeforePlay(ctx, p.Row, t)
	}
	switch {
	case err == nil || ctx.Err() != nil:
		return t, err == nil, ctx.Err()
	case isOutage(err):
		// The row may be good although its check has failed, for example while the server of a reward is down. Skipping
		// the row would lose it for ever.
		return t, false, s.Plan.withSourceName(err)
	case s.skips(err):
		return t, false, f.skipped.Add(t, errors.New(secret.Of(ctx).Scrub(err.Error())))
	}
	return t, false, fmt.Errorf("%w; %w", s.Plan.withSourceName(err), ErrBadRow)
}
