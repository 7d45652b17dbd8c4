package pool

import (
	"context"
	"math/rand/v2"
	"slices"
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
	p := New[string](1000, time.Now)
	p.Member("a").Up(100, 0)
	p.Member("b").Up(100, 0)
	var open []*Conversation[string]
	take := func(prompt rollout.Tokens, avoid *Member[string]) *Member[string] {
		open = append(open, p.Begin("task"))
		m, err := open[len(open)-1].Acquire(t.Context(), Request[string]{Prompt: prompt, Avoid: avoid})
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
	for _, c := range open[:usualGroup+1] {
		c.Release(Reply{})
	}
	require.Equal(t, moved.Server, take(branch.Append(1), nil).Server, "the branch stays where it went")
	require.Equal(t, home.Server, take(branch, moved).Server, "a retry does not")
}

func TestAGroupIsSpreadOverServersWithoutAPrefixCache(t *testing.T) {
	p := New[string](1000, time.Now)
	for _, name := range []string{"a", "b"} {
		m := p.Member(name)
		m.Uncached()
		m.Up(100, 0)
	}
	prompt := rollout.NewTokens(make([]rollout.TokenID, 100)...)
	got := map[string]int{}
	for range 8 {
		m, err := p.Begin("task").Acquire(t.Context(), Request[string]{Prompt: prompt})
		require.NoError(t, err)
		got[m.Server]++
	}
	assert.Equal(t, map[string]int{"a": 4, "b": 4}, got)
}

func TestLimitFollowsTheLoad(t *testing.T) {
	full := requestLimit{open: 64, peak: 64, limit: 64}
	for _, c := range []struct {
		name   string
		before requestLimit
		load   Load
		want   int
	}{
		{"the server runs all", full, Load{Running: 64, Cache: 0.5}, 128},
		{"not used", requestLimit{open: 5, peak: 9, limit: 64}, Load{Running: 5}, 64},
		{"a queue", full, Load{Running: 20, Waiting: 44}, 30},
		{"a full cache", full, Load{Running: 64, Cache: 0.95}, 64},
		{"preempted", full, Load{Running: 40, Waiting: 24, Cache: 0.99}, 44},
		{"turned away", requestLimit{open: 40, peak: 64, limit: 64, overloaded: true}, Load{}, 40},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.before.adjust(c.load)
			assert.Equal(t, c.want, c.before.limit)
		})
	}
}

// While members come and go and requests are cancelled, limits hold, every request ends, and no token stays counted.
func TestNoRequestIsLeft(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random, p := rand.New(rand.NewPCG(seed, 0)), New[*atomic.Int32](7, time.Now)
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
					m.Up(3, 2000)
				}
				ctx, cancel := context.WithCancel(t.Context())
				if i%3 == 0 {
					time.AfterFunc(soon(), cancel)
				}
				avoid, work := members[random.IntN(4)], soon()
				growth, folds := random.IntN(700), random.IntN(3) == 0
				group.Go(func() {
					defer cancel()
					c, prompt := p.Begin(strconv.Itoa(i%9)), repeated(rollout.Tokens{}, i%9, 100)
					defer c.End()
					for turn := range 4 {
						prompt = repeated(prompt, i, growth)
						if folds && turn == 2 {
							prompt = repeated(rollout.Tokens{}, -i, 200)
						}
						m, err := c.Acquire(ctx, Request[*atomic.Int32]{Prompt: prompt, Max: 50, Avoid: avoid})
						if err != nil {
							continue
						}
						assert.True(t, m.Server.Add(1) <= 3 && open.Add(1) <= 7, "seed %d", seed)
						time.Sleep(work)
						served.Add(1)
						open.Add(-1)
						m.Server.Add(-1)
						c.Release(Reply{Tokens: 1 + i%50, Cached: -1})
						time.Sleep(work * time.Duration(i%20))
					}
				})
				time.Sleep(soon() / 10)
			}
			group.Wait()
			require.Zero(t, p.open, "seed %d", seed)
			for _, m := range members[1:] {
				require.Equal(t, [5]int{}, [5]int{m.used, m.draining, len(m.blocks), m.idle.tokens, m.residents.Len()}, "seed %d", seed)
			}
			require.Positive(t, served.Load())
		})
	}
}

func TestAShareDividesTheLimits(t *testing.T) {
	p := New[float64](1000, time.Now)
	quarter := p.Member(0.25)
	none := p.Member(0)
	all := p.Member(1)
	quarter.Up(40, 0)
	p.Share(30, func(part float64) float64 { return part })
	none.Up(40, 0)
	all.Up(40, 0)
	limitOf := func(m *Member[float64]) int {
		_, limit := m.Open()
		return limit
	}
	assert.Equal(t, 10, limitOf(quarter))
	assert.Equal(t, 1, limitOf(none))
	assert.Equal(t, 30, limitOf(all))
}

func TestKeysDoNotDependOnChunks(t *testing.T) {
	var prompt rollout.Tokens
	var keys []uint64
	for _, n := range []int{1, block - 2, 1, block, 3*block + 5, 7, block} {
		ids := make([]rollout.TokenID, n)
		for i := range ids {
			ids[i] = rollout.TokenID(prompt.Len() + i)
		}
		prompt = prompt.Append(ids...)
		keys = appendKeys(keys, prompt)
		require.Len(t, keys, prompt.Len()/block)
	}
	for i, key := range keys {
		require.Equal(t, hashOn(fnvOffset, prompt.Slice()[:(i+1)*block]), key, "block %d", i)
	}
}

func TestKeysTellPicturesOfOneSizeApart(t *testing.T) {
	text := make([]rollout.TokenID, 100)
	with := func(hash string) rollout.Tokens {
		return rollout.NewTokens(text...).AppendPicture(rollout.Picture{SHA256: hash}, nil, text).Append(text...)
	}
	red, blue := appendKeys(nil, with("red")), appendKeys(nil, with("blue"))
	require.Equal(t, red[0], blue[0])
	for i := 1; i < len(red); i++ {
		require.NotEqual(t, red[i], blue[i])
		require.Equal(t, red, appendKeys(red[:i:i], with("red")), "the keys do not depend on how a prompt has grown")
	}
}

func TestAnUrgentRequestWaitsForNoRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New[string](1000, time.Now)
		p.FixCacheSize(1000)
		p.Member("a").Up(100, 0)
		long := func(id rollout.TokenID) Request[string] {
			return Request[string]{Prompt: rollout.NewTokens(slices.Repeat([]rollout.TokenID{id}, 1000)...), Max: 1}
		}
		granted := map[string]bool{}
		note := func(name string) func(*Member[string]) { return func(*Member[string]) { granted[name] = true } }
		p.Begin("resident").Submit(long(1), note("resident"))
		p.Begin("waiting").Submit(long(2), note("waiting"))
		p.BeginUrgent().Submit(Request[string]{Prompt: rollout.NewTokens(3), Max: 1}, note("urgent"))
		require.Equal(t, map[string]bool{"resident": true, "urgent": true}, granted)
	})
}
