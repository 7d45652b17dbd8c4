package pool

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestARolloutStaysUnlessItsServerIsMuchBusier(t *testing.T) {
	p := New[string](1000)
	p.Member("a").Up(100)
	p.Member("b").Up(100)
	take := func(prompt rollout.Tokens, avoid *Member[string]) *Member[string] {
		m, err := p.Acquire(t.Context(), "task", prompt, avoid)
		require.NoError(t, err)
		return m
	}
	root := rollout.NewTokens(make([]rollout.TokenID, 100)...)
	home := take(root, nil)
	for range usualGroup {
		require.Equal(t, home.Server, take(root, nil).Server)
	}
	branch := root.Append(make([]rollout.TokenID, 100)...)
	moved := take(branch, nil)
	require.NotEqual(t, home.Server, moved.Server)
	for range usualGroup + 1 {
		home.Release()
	}
	require.Equal(t, moved.Server, take(branch.Append(1), nil).Server, "the branch stays where it went")
	require.Equal(t, home.Server, take(branch, moved).Server, "a retry does not")
}

func TestLimitFollowsTheLoad(t *testing.T) {
	full := admission{open: 64, peak: 64, limit: 64}
	for name, c := range map[string]struct {
		before admission
		load   Load
		want   int
	}{
		"room":         {full, Load{Running: 64, Cache: 0.5}, 128},
		"not used":     {admission{open: 5, peak: 9, limit: 64}, Load{Running: 5}, 64},
		"a queue":      {full, Load{Running: 20, Waiting: 44}, 30},
		"a full cache": {full, Load{Running: 64, Cache: 0.95}, 64},
		"preempted":    {full, Load{Running: 40, Waiting: 24, Cache: 0.99}, 44},
		"turned away":  {admission{open: 40, peak: 64, limit: 64, refused: true}, Load{}, 40},
	} {
		c.before.follow(c.load)
		assert.Equal(t, c.want, c.before.limit, name)
	}
}

// While members come and go and requests are cancelled, limits hold and every request ends.
func TestNoRequestIsLeft(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random, p := rand.New(rand.NewPCG(seed, 0)), New[*atomic.Int32](7)
			soon := func() time.Duration { return time.Duration(random.IntN(100)) }
			members := []*Member[*atomic.Int32]{nil}
			for range 3 {
				members = append(members, p.Member(new(atomic.Int32)))
			}
			var group sync.WaitGroup
			var open, served atomic.Int32
			for i := range 200 {
				if m := members[1+random.IntN(3)]; random.IntN(4) == 0 {
					m.Down()
				} else {
					m.Up(3)
				}
				ctx, cancel := context.WithCancel(t.Context())
				if i%3 == 0 {
					time.AfterFunc(soon(), cancel)
				}
				avoid, work := members[random.IntN(4)], soon()
				group.Go(func() {
					defer cancel()
					if m, err := p.Acquire(ctx, strconv.Itoa(i%9), rollout.Tokens{}, avoid); err == nil {
						assert.True(t, m.Server.Add(1) <= 3 && open.Add(1) <= 7, "seed %d", seed)
						time.Sleep(work)
						served.Add(1)
						open.Add(-1)
						m.Server.Add(-1)
						m.Release()
					}
				})
				time.Sleep(soon() / 10)
			}
			group.Wait()
			require.Zero(t, p.open, "seed %d", seed)
			require.Positive(t, served.Load())
		})
	}
}
