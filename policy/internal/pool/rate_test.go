package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestAStandstillOfTheJobIsNoOverflowOfTheCache(t *testing.T) {
	for name, c := range map[string]struct {
		standstill, reply time.Duration
		guesses           bool
	}{
		"all rollouts start at once after a wait for the disk": {5 * time.Second, 200 * time.Millisecond, false},
		"the server slows down under more conversations":       {0, 5 * time.Second, true},
	} {
		now := time.Unix(0, 0)
		p := New[string](1000, func() time.Time { return now })
		m := p.Member("a")
		m.Up(1000, 0)
		next := rollout.TokenID(0)
		round := func(conversations int, takes time.Duration) {
			var open []*Conversation[string]
			for range conversations {
				next++
				conv := p.Begin("task")
				_, err := conv.Acquire(t.Context(), Request[string]{Prompt: rollout.NewTokens(next, 1, 2, 3)})
				require.NoError(t, err)
				open = append(open, conv)
			}
			now = now.Add(takes)
			for _, conv := range open {
				conv.Release(Reply{Tokens: 4, Cached: -1})
				conv.End()
			}
		}
		for range 100 {
			round(16, 100*time.Millisecond)
		}
		size := 0
		for i := 0; i < 20 && size == 0; i++ {
			now = now.Add(c.standstill)
			round(32, c.reply)
			size, _ = m.Cache()
		}
		assert.Equal(t, c.guesses, size > 0, name)
	}
}
