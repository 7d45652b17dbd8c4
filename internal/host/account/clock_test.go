package account

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestAMomentCountsOnce(t *testing.T) {
	for name, c := range map[string]struct {
		open []Activity
		want rollout.Seconds
	}{
		"nothing is open":             {nil, rollout.Seconds{}},
		"between two tries":           {[]Activity{Waiting}, rollout.Seconds{Queue: 1}},
		"an agent program":            {[]Activity{Waiting, Player}, rollout.Seconds{Environment: 1}},
		"the agent's loop":            {[]Activity{Waiting, Player, Loop}, rollout.Seconds{Focus: 1}},
		"two tools at once":           {[]Activity{Loop, Environment, Environment}, rollout.Seconds{Environment: 1}},
		"a tool of a sub-agent":       {[]Activity{Methods, Environment}, rollout.Seconds{Environment: 1}},
		"a step of a replay":          {[]Activity{Replay, Environment}, rollout.Seconds{Replay: 1}},
		"a question of a tool":        {[]Activity{Environment, Request}, rollout.Seconds{Server: 1}},
		"a request that is held":      {[]Activity{Request, Held}, rollout.Seconds{Queue: 1}},
		"one of two requests is held": {[]Activity{Request, Request, Held}, rollout.Seconds{Server: 1}},
		"a teacher's request is held": {[]Activity{Reward, Held}, rollout.Seconds{Reward: 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var clock Clock
			ctx := With(t.Context(), &clock)
			var spans []Span
			for _, a := range c.open {
				spans = append(spans, Begin(ctx, a))
			}
			time.Sleep(time.Second)
			for _, s := range spans {
				s.End()
			}
			time.Sleep(time.Minute)
			assert.Equal(t, c.want, clock.Seconds(), name)
		})
	}
}

func TestThePartsAreTheFieldsInJSON(t *testing.T) {
	s := rollout.Seconds{Server: 1, Queue: 2, Environment: 4, Replay: 8, Methods: 16, Reward: 32, Focus: 64}
	text, err := json.Marshal(s)
	require.NoError(t, err)
	var want map[string]float64
	require.NoError(t, json.Unmarshal(text, &want))
	got := map[string]float64{}
	for _, p := range Parts(Add(s, 2, s)) {
		got[p.Name] = p.Seconds / 3
	}
	assert.Equal(t, want, got)
	assert.Equal(t, 127.0, s.Total())
}

// BenchmarkTurn has the activities of one turn with a context manager and a server.
func BenchmarkTurn(b *testing.B) {
	ctx := With(b.Context(), new(Clock))
	for b.Loop() {
		for _, a := range []Activity{Methods, Request, Held, Held, Methods, Environment} {
			Begin(ctx, a).End()
		}
	}
}

func TestCallsAtTheSameTimeChargeTheirWaitOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock Clock
		ctx := With(t.Context(), &clock)
		defer Begin(ctx, Reward).End()
		assert.Equal(t, Reward, Doing(ctx))
		began := time.Now()
		time.Sleep(5 * time.Second)
		Charge(ctx, began, Times{Environment: 2 * time.Second})
		Charge(ctx, began, Times{Environment: 3 * time.Second, Reward: time.Second})
		assert.Equal(t, rollout.Seconds{Environment: 3, Reward: 2}, clock.Seconds())

		began = time.Now()
		time.Sleep(time.Second)
		Charge(ctx, began, Times{Environment: time.Second})
		assert.Equal(t, rollout.Seconds{Environment: 4, Reward: 2}, clock.Seconds())
	})
}
