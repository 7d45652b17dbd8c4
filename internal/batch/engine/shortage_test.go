package engine

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/internal/batch/events"
	"focus/internal/fault/blame"
	"focus/internal/fault/throttle"
	"focus/internal/resume/replies"
	"focus/rollout"
	"focus/search"
)

func TestAShortageUsesNoRetry(t *testing.T) {
	for _, c := range []struct {
		name     string
		losses   int
		stopsJob bool
	}{
		{"the host is short for a moment", 3, false},
		{"the rollout never fits", 1000, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tries := 0
				from := &source{Source: &Source{Player: foreign(func(_ context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
					tries++
					if tries <= c.losses {
						return nil, blame.Shortage(errors.New("no memory left"))
					}
					return []agent.Checkpoint{{State: *x.From}}, nil
				})}}
				at := expansionRun{source: from, observer: events.DiscardGroup{}, x: search.Expansion{Pick: search.Pick{From: 1}}}
				failure := bareExpander().attempts(throttle.With(t.Context(), nil), &at).Failure
				if !c.stopsJob {
					assert.Nil(t, failure)
					return
				}
				require.NotNil(t, failure)
				assert.Equal(t, blame.Job, blame.Of(failure))
				assert.Contains(t, failure.Detail, "no memory left")
			})
		})
	}
}

// playWatched plays one try under a governor, and then finishes its task.
func playWatched(t *testing.T, see func(agent.Expansion)) {
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()
	e := (&engine{replies: loggedPolicy{log: log}, Growth: &Growth{Weight: OwnProcesses}, governor: &governor{}}).newExpander()
	e.sheddable.onSettled = func() {}
	from := &source{Source: &Source{Player: foreign(func(_ context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
		see(x)
		return []agent.Checkpoint{{State: *x.From}}, nil
	})}}
	at := expansionRun{source: from, observer: events.DiscardGroup{}, x: search.Expansion{Pick: search.Pick{From: 1}}}
	require.Nil(t, e.attempts(t.Context(), &at).Failure)
	log.Finish(at.task.Key())
}

// A terminal environment deletes the snapshots of a task in this way.
func TestTheEndOfAWatchedTryIsNoStopOfTheRun(t *testing.T) {
	cleanedUp := false
	playWatched(t, func(x agent.Expansion) { x.Log.AtEnd(func() { cleanedUp = true }) })
	assert.True(t, cleanedUp)
}

// Without this method, the agent would ask the policy and leave the scores out of the log.
func TestAWatchedTryScoresThroughTheLog(t *testing.T) {
	type scorer interface {
		Score(context.Context, rollout.Tokens, []rollout.TokenID) ([]float32, error)
	}
	playWatched(t, func(x agent.Expansion) { assert.Implements(t, (*scorer)(nil), x.Replies) })
}
