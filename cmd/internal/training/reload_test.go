package training

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/internal/client/weightfiles"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
	"focus/rollout"
)

// restartable is a model on one server. lost says that it has restarted.
type restartable struct {
	*model
	lost    atomic.Bool
	reloads atomic.Int32
}

func newRestartable() *restartable {
	m := &restartable{model: newModel()}
	m.more = func(can *policy.Abilities) {
		backendtest.Override(can).Servers = func() []policy.Server {
			if m.lost.Load() {
				return []policy.Server{{URL: "a", State: policy.ServerStale}}
			}
			return []policy.Server{{URL: "a", State: policy.ServerUp}}
		}
		backendtest.Override(can).Restarted = func(context.Context) []string { return []string{"a"} }
		backendtest.Override(can).Reload = func(_ context.Context, _ string, unchanged func() error) error {
			m.reloads.Add(1)
			time.Sleep(time.Minute)
			err := unchanged()
			m.lost.Store(err != nil)
			return err
		}
	}
	return m
}

func saveWeights(t *testing.T, folder, weights string) string {
	require.NoError(t, os.WriteFile(filepath.Join(folder, weightfiles.Single), []byte(weights), 0o644))
	return folder
}

func warningsOf(t *testing.T, s *Session) string {
	all, err := s.Warnings(t.Context())
	require.NoError(t, err)
	return fmt.Sprint(notice.Texts(all))
}

func TestAReloadIsNoUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newRestartable()
		s, _ := start(t, m.model, t.TempDir(), 0)
		require.NoError(t, s.UpdateWeights(t.Context(), saveWeights(t, t.TempDir(), "one"), "1"))
		take(t, s, 2)
		m.lost.Store(true)
		time.Sleep(2 * time.Minute)
		require.EqualValues(t, 1, m.reloads.Load())
		b := take(t, s, 2)
		require.Equal(t, 1, b.Updates)
		require.Zero(t, b.Metrics["dropped/stale"])
		require.Contains(t, warningsOf(t, s), "loaded them again")
	})
}

func TestAReloadServesACallForWhichAnUpdateWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newRestartable()
		s, _ := start(t, m.model, t.TempDir(), 0)
		folder := saveWeights(t, t.TempDir(), "one")
		require.NoError(t, s.UpdateWeights(t.Context(), folder, "1"))
		updated := make(chan error)
		require.NoError(t, s.WithPolicy(t.Context(), func(policy.Policy) error {
			go func() { updated <- s.UpdateWeights(t.Context(), folder, "2") }()
			synctest.Wait()
			m.lost.Store(true)
			time.Sleep(2 * time.Minute)
			assert.False(t, m.lost.Load())
			return nil
		}))
		require.NoError(t, <-updated)
	})
}

func TestAPauseAndAReloadNeverOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newRestartable()
		s, _ := start(t, m.model, t.TempDir(), 0)
		require.NoError(t, s.UpdateWeights(t.Context(), saveWeights(t, t.TempDir(), "one"), "1"))
		m.lost.Store(true)
		time.Sleep(time.Second)
		require.NoError(t, s.Pause(t.Context()))
		require.False(t, m.lost.Load(), "the pause has begun during the reload")
		m.lost.Store(true)
		time.Sleep(10 * time.Minute)
		require.EqualValues(t, 1, m.reloads.Load())
		require.NoError(t, s.Resume(Moved{}))
		time.Sleep(2 * time.Minute)
		require.False(t, m.lost.Load())
	})
}

func TestWeightsThatCannotBeProvenAreNotReloaded(t *testing.T) {
	for name, c := range map[string]struct {
		then func(t *testing.T, s *Session, folder string)
		why  string
	}{
		"the folder has the next step": {func(t *testing.T, _ *Session, folder string) { saveWeights(t, folder, "two") }, "a new folder for each update"},
		"the folder is gone":           {func(t *testing.T, _ *Session, folder string) { require.NoError(t, os.RemoveAll(folder)) }, "cannot be read"},
		"the trainer has sent later weights itself": {func(t *testing.T, s *Session, _ string) {
			require.NoError(t, s.Pause(t.Context()))
			require.NoError(t, s.Resume(Moved{Version: "2"}))
		}, "did not come from update_weights"},
	} {
		runInBubble(t, name, func(t *testing.T) {
			m := newRestartable()
			s, end := start(t, m.model, t.TempDir(), 0)
			folder := saveWeights(t, t.TempDir(), "one")
			require.NoError(t, s.UpdateWeights(t.Context(), folder, "1"))
			c.then(t, s, folder)
			m.lost.Store(true)
			time.Sleep(time.Minute)
			require.Zero(t, m.reloads.Load())
			require.Contains(t, warningsOf(t, s), c.why)
			end() // otherwise the running job could meet the next error, and fail with it
			s.End(blame.ErrStillGone)
			require.ErrorContains(t, s.Ready(t.Context()), "start the trainer again")
		})
	}
}

func TestAnUpdateWaitsOutAnOutage(t *testing.T) {
	died := blame.Mark(blame.Gone, errors.New("it has died in the middle"))
	away := blame.Mark(blame.Gone, fmt.Errorf("it is away: %w", policy.ErrWeightsKept))
	refused := errors.New("it refuses the checkpoint")
	for name, c := range map[string]struct {
		// first is the error of the first try. The others fail until the outage is over.
		first     error
		outage    time.Duration
		overwrite bool
		want      error
		// version is that of the next batch, or 0 if nothing may play.
		version int
	}{
		"the server is away":                  {first: away, outage: 9 * time.Minute, version: 2},
		"it dies in the middle":               {first: died, outage: 9 * time.Minute, version: 2},
		"it stays away":                       {first: away, outage: time.Hour, want: blame.ErrStillGone, version: 1},
		"it dies in the middle, and for good": {first: died, outage: time.Hour, want: blame.ErrStillGone},
		"it refuses":                          {first: refused, want: refused},
		"the folder changes during the wait":  {first: away, outage: time.Minute, overwrite: true, want: weightfiles.ErrChanged, version: 1},
		"the folder changes during the load":  {overwrite: true, want: weightfiles.ErrChanged},
	} {
		runInBubble(t, name, func(t *testing.T) {
			m := newModel()
			folder := saveWeights(t, t.TempDir(), "two")
			var began time.Time
			m.more = func(can *policy.Abilities) {
				load := can.Backend.LoadWeights
				backendtest.Override(can).LoadWeights = func(ctx context.Context, path string, v rollout.PolicyVersion) error {
					if v == "2" && began.IsZero() {
						began = time.Now()
						if c.overwrite {
							saveWeights(t, folder, "three")
						}
						return c.first
					}
					if v == "2" && time.Since(began) < c.outage {
						return away
					}
					return load(ctx, path, v)
				}
			}
			s, _ := start(t, m, t.TempDir(), 0, "run.outage_wait=10m")
			require.NoError(t, s.UpdateWeights(t.Context(), "a folder without a stamp", "1"))
			require.ErrorIs(t, s.UpdateWeights(t.Context(), folder, "2"), c.want)
			require.Less(t, time.Since(began), 11*time.Minute)
			if c.version == 0 {
				_, err := s.Batch(t.Context(), 1)
				require.ErrorIs(t, err, errUnknown)
				return
			}
			require.Equal(t, []int{c.version}, slices.Compact(new(delivered).add(t, take(t, s, 2))))
		})
	}
}
