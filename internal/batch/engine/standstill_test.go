package engine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env/reward"
	"focus/internal/batch/events"
	"focus/internal/fault/blame"
	"focus/internal/fault/standstill"
	"focus/internal/turn/scoring"
	"focus/rollout"
	"focus/search"
)

// unwatched gets no sign of life from a ticker, so a sleep in a test is a standstill.
func unwatched() *standstills { return &standstills{watcher: standstill.NewWatcher()} }

func TestATryIsRepeatedAfterAStandstill(t *testing.T) {
	for name, c := range map[string]struct {
		standstills, plays int
		fails              bool
	}{
		"none":           {standstills: 0, plays: 1},
		"the most":       {standstills: standstill.MaxRepeats, plays: standstill.MaxRepeats + 1},
		"in all repeats": {standstills: 100, plays: standstill.MaxRepeats + 1, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			plays := 0
			from := &source{Source: &Source{Player: foreign(func(_ context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
				plays++
				if plays <= c.standstills {
					time.Sleep(time.Minute)
					assert.ErrorIs(t, x.Log.Check(), standstill.Err, name)
				}
				return []agent.Checkpoint{{State: *x.From}, {State: *x.From}}, nil
			})}}
			e := &engine{standstills: unwatched()}
			got := e.newExpander().attempts(t.Context(), &expansionRun{source: from, observer: events.DiscardGroup{}, x: search.Expansion{Pick: search.Pick{From: 1}}})
			require.Equal(t, c.plays, plays, name)
			require.Equal(t, 1, got.Attempt, name)
			if !c.fails {
				require.Nil(t, got.Failure, name)
				return
			}
			require.Equal(t, standstill.Cause, got.Failure.Cause)
			require.True(t, playedAgain(got.Failure))
			require.Len(t, got.Path, 1, "no branch may start from a checkpoint of that try")
		})
	}
}

func TestWhichRewardIsRepeatedAfterAStandstill(t *testing.T) {
	for name, c := range map[string]struct {
		reward             reward.Reward
		session            string
		standstills, calls int
		scored             bool
	}{
		"it reads a text":            {session: "a", standstills: 2, calls: 3, scored: true},
		"it reads the environment":   {reward: reward.Reward{ReadsEnv: true}, session: "a", standstills: 1, calls: 1},
		"it may read episode.env":    {reward: reward.Reward{TakesEpisode: true}, session: "a", standstills: 1, calls: 1},
		"it reads what has no state": {reward: reward.Reward{ReadsEnv: true}, standstills: 1, calls: 2, scored: true},
		"it never has enough time":   {standstills: 100, calls: standstill.MaxRepeats + 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			c.reward.Score = func(context.Context, []reward.Sample) []reward.Score {
				calls++
				if calls <= c.standstills {
					time.Sleep(time.Minute)
					return []reward.Score{{Value: new(0.0)}}
				}
				return []reward.Score{{Value: new(1.0)}}
			}
			j := &rewardScorer{standstills: unwatched()}
			p := Reward{Reward: c.reward, OnError: scoring.OnErrorZero}
			got := p.part(rollout.State{}, j.askUndisturbed(t.Context(), p, []reward.Sample{{Session: c.session}})[0])
			require.Equal(t, c.calls, calls, name)
			if c.scored {
				require.Equal(t, new(1.0), got.Value, name)
				return
			}
			require.Nil(t, got.Value, name)
			require.Equal(t, blame.Outage, blame.Of(got.Failure), name)
		})
	}
}
