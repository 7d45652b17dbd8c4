package training

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/policy"
	"focus/rollout"
)

func TestNothingPlaysOnWeightsThatNoServerIsKnownToHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		ctx := t.Context()
		left := errors.New("an earlier training has left them")
		var state atomic.Pointer[string]
		state.Store(new("stale"))
		m.more = func(can *policy.Abilities) {
			backendtest.Override(can).Train = func(context.Context, rollout.PolicyVersion) error { return left }
			backendtest.Override(can).Servers = func() []policy.Server { return []policy.Server{{URL: "a", State: *state.Load()}} }
		}
		s, _ := start(t, m, t.TempDir(), 1)
		_, err := s.Batch(ctx, 1)
		require.ErrorIs(t, err, left)

		require.NoError(t, s.Pause(ctx))
		require.ErrorContains(t, s.Resume(Moved{Version: "1"}), "a: restarted")
		_, err = s.Batch(ctx, 1)
		require.Error(t, err)
		require.Zero(t, m.replies.Load())

		state.Store(new("up"))
		require.NoError(t, s.Pause(ctx))
		require.NoError(t, s.Resume(Moved{Version: "1"}))
		require.Equal(t, 1, new(delivered).add(t, take(t, s, 1))[0])
	})
}

func TestATrainersOwnUpdateIsCheckedAndMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		verdict := errors.New("the servers differ")
		m.more = func(can *policy.Abilities) {
			backendtest.Override(can).CheckUpdate = func() error { return verdict }
			backendtest.Override(can).UpdateMetrics = func() map[string]float64 { return map[string]float64{"update/logprob_move": 0.25} }
		}
		s, _ := start(t, m, t.TempDir(), 1)
		require.NoError(t, s.Pause(t.Context()))
		require.ErrorIs(t, s.Resume(Moved{Version: "1"}), verdict)
		_, err := s.Batch(t.Context(), 1)
		require.ErrorIs(t, err, errUnknown)

		verdict = nil
		require.NoError(t, s.Pause(t.Context()))
		require.NoError(t, s.Resume(Moved{Version: "1"}))
		require.InDelta(t, 0.25, take(t, s, 1).Metrics["update/logprob_move"], 0)
	})
}

func TestNothingPlaysAfterAnAdapterWasRefused(t *testing.T) {
	for want, setAdapter := range map[string]func(string) error{
		"takes no adapter":   nil,
		"no server has mine": func(name string) error { return errors.New("no server has " + name) },
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel()
			m.more = func(can *policy.Abilities) {
				if setAdapter != nil {
					backendtest.Override(can).SetAdapter = setAdapter
				}
			}
			s, _ := start(t, m, t.TempDir(), 1)
			require.NoError(t, s.Pause(t.Context()))
			require.ErrorContains(t, s.Resume(Moved{Adapter: "mine"}), "needs a version")
			require.ErrorContains(t, s.Resume(Moved{Version: "1", Adapter: "mine"}), want)
			_, err := s.Batch(t.Context(), 1)
			require.ErrorIs(t, err, errUnknown)
		})
	}
}

func TestAPolicyWithoutABackendRefusesNewWeights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		m.more = func(can *policy.Abilities) { can.Backend = nil }
		s, _ := start(t, m, t.TempDir(), 1)
		require.ErrorContains(t, s.UpdateWeights(t.Context(), t.TempDir(), "1"), "cannot load weights")
		take(t, s, 1) // the old weights are still valid

		require.NoError(t, s.Pause(t.Context()))
		require.ErrorContains(t, s.Resume(Moved{Version: "1", Adapter: "mine"}), "cannot be told the version")
		_, err := s.Batch(t.Context(), 1)
		require.ErrorIs(t, err, errUnknown)
	})
}
