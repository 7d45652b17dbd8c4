package job

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"focus/cmd/internal/run/rundir"
	"focus/internal/notice"
	"focus/internal/secret"
)

// restoreWeights loads the checkpoint that the run in dir had loaded last, if there is one.
func (m *OpenModel) restoreWeights(ctx context.Context, dir string) error {
	last, err := rundir.ReadWeights(dir)
	if err == nil && last.Checkpoint != "" && m.Can.LoadWeights != nil {
		err = m.Can.LoadWeights(ctx, last.Checkpoint, last.Version)
	}
	if err != nil {
		return fmt.Errorf("resume %s with its last weights: %w", dir, err)
	}
	return nil
}

// hasLastWeights reports whether the weights have changed under the run in dir, to those that the
// policy has now. It is then no fault that they are not those of the start.
func (m *OpenModel) hasLastWeights(dir string) bool {
	last, err := rundir.ReadWeights(dir)
	return err == nil && last.Version != "" && last.Version == m.Policy.Version()
}

// followWeights loads the weights that are offered to the run, and records each new version, until
// stop is called.
func (m *OpenModel) followWeights(ctx context.Context, dir string) (stop func() error) {
	if m.Can.LoadWeights == nil || m.driven || m.borrowed { // then a trainer has the weights
		return func() error { return nil }
	}
	ctx, cancel := context.WithCancel(ctx)
	recorded := m.Policy.Version()
	ended := make(chan error)
	load := func(w rundir.Weights) error {
		if err := m.Can.LoadWeights(ctx, w.Checkpoint, w.Version); err != nil {
			return err
		}
		recorded = w.Version
		return w.Write(dir)
	}
	go func() {
		var err error
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; {
			select {
			case <-tick:
				err = cmp.Or(err, rundir.TakeOffers(dir, load))
			case <-ctx.Done():
			}
			if now := m.Policy.Version(); now != recorded {
				recorded = now
				err = cmp.Or(err, rundir.Weights{Version: now}.Write(dir))
			}
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return <-ended
	}
}

// finishUpdate repeats an update during which the last process was killed. Until then, the servers may
// be paused and fail their probe.
func (m *OpenModel) finishUpdate(ctx context.Context, dir string, warnings *notice.Channel) {
	load := m.Policy.Abilities().LoadWeights
	if dir == "" || load == nil {
		return
	}
	err := rundir.FinishLoading(dir, func(w rundir.Weights) error { return load(ctx, w.Checkpoint, w.Version) })
	if err != nil {
		warnings.Warn(notice.WeightsUpdate, secret.Of(ctx).Scrub(fmt.Sprintf("the last update of the weights did not end, and cannot be repeated: %v. If the servers are still paused, give them weights with focus weights", err)))
	}
}
