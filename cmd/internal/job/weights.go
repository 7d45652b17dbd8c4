package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/policy"
)

// restoreWeights loads the checkpoint that the run in dir had loaded last, if there is one.
func (m *OpenModel) restoreWeights(ctx context.Context, dir string) error {
	last, err := rundir.ReadWeights(dir)
	if err == nil && last.Checkpoint != "" {
		err = m.Can.Control().LoadWeights(ctx, last.Checkpoint, last.Version)
	}
	if err != nil && !errors.Is(err, policy.ErrUnimplemented) {
		return fmt.Errorf("resume %s with its last weights: %w", dir, err)
	}
	return nil
}

// guardUpdates keeps this process from changing the servers once another one has taken over the run. Otherwise an update
// that was suspended could load its weights under the name that the other has given to its own. Call end before the
// claim is closed.
func (m *OpenModel) guardUpdates(claim *rundir.Claim) (end func()) {
	if m.Can.Backend == nil || m.borrowed {
		return func() {}
	}
	// If the run ends without a rival, an update that is under way may finish.
	var unrivalled atomic.Bool
	m.Can.Backend.GuardUpdates(func() error {
		if err := claim.Check(); err != nil && !unrivalled.Load() {
			return err
		}
		return nil
	})
	return func() { unrivalled.Store(claim.Check() == nil) }
}

// hasLastWeights reports whether the run in dir has recorded an update of its weights, and the policy has the weights
// of the last update. The policy then rightly has other weights than the run began with.
func (m *OpenModel) hasLastWeights(dir string) bool {
	last, err := rundir.ReadWeights(dir)
	return err == nil && last.Version != "" && last.Version == m.Policy.Version()
}

// followWeights loads each checkpoint that `focus weights` offers to the run in dir, and records each new version of
// the policy's weights, until stop is called.
func (m *OpenModel) followWeights(ctx context.Context, claim *rundir.Claim, dir string) (stop func() error) {
	if m.Can.Backend == nil || m.driven || m.borrowed { // a trainer decides on the weights, or the policy cannot load any
		return func() error { return nil }
	}
	ctx, cancel := context.WithCancel(ctx)
	recorded := m.Policy.Version()
	ended := make(chan error)
	load := func(w rundir.Weights) error {
		if err := m.Can.Backend.LoadWeights(ctx, w.Checkpoint, w.Version); err != nil {
			return err
		}
		recorded = w.Version
		return w.Write(claim, dir)
	}
	go func() {
		var err error
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; {
			select {
			case <-tick:
				if claim.Check() == nil { // otherwise the offers are for the process that has the run now
					err = cmp.Or(err, rundir.TakeOffers(dir, load))
				}
			case <-ctx.Done():
			}
			if now := m.Policy.Version(); now != recorded {
				recorded = now
				err = cmp.Or(err, rundir.Weights{Version: now}.Write(claim, dir))
			}
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return <-ended
	}
}

// finishUpdate repeats an update of the weights during which the last process of the run in dir was killed. Until the
// update is repeated, the servers may be paused and fail their probe. dir is empty for a new run.
func (m *OpenModel) finishUpdate(ctx context.Context, dir string, warnings *notice.Channel) {
	if dir == "" {
		return
	}
	load := m.Policy.Abilities().Control().LoadWeights
	err := rundir.FinishLoading(dir, func(w rundir.Weights) error { return load(ctx, w.Checkpoint, w.Version) })
	if err != nil && !errors.Is(err, policy.ErrUnimplemented) {
		warnings.Warn(notice.WeightsUpdate, secret.Of(ctx).Scrub(fmt.Sprintf("the last update of the weights did not end, and cannot be repeated: %v. If the servers are still paused, give them weights with focus weights", err)))
	}
}
