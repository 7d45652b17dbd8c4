package engine

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/internal/batch/events"
	"focus/internal/fault/throttle"
	"focus/rollout"
	"focus/search"
)

// Two attempts have their values when they are shed. The run is stopped while the third one waits for memory.
func TestAnAttemptThatNeverPlaysHasNoEarlierEstimates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(throttle.With(t.Context(), nil), 3*retryWait.First/2)
		defer stop()
		e := &engine{governor: &governor{tries: tries{onSettled: func() {}}}}
		e.Growth = &Growth{Weight: InPython}
		e.Values = &Values{EveryNode: true}
		e.Values.Ask = func(context.Context, Access, *rollout.State, []rollout.State) ([]*float64, error) {
			e.governor.tries.shed(0)
			return []*float64{new(0.5)}, nil
		}
		player := foreign(func(_ context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
			return []agent.Checkpoint{{State: x.From.WithTurn(sent(5, nil))}}, nil
		})
		r := e.newExpander().attempts(ctx, &expansionRun{source: &source{Source: &Source{Player: player}}, observer: events.DiscardGroup{}, x: search.Expansion{Pick: search.Pick{From: 1}}})
		require.Equal(t, 3, r.Attempt)
		require.Zero(t, r.End().State.Len())
		require.Nil(t, r.End().Estimate)
	})
}
