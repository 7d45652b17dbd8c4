package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/internal/fault/blame"
	"focus/internal/host/kvslot"
	"focus/policy"
	"focus/rollout"
)

// eachRoute runs a test on a server with three ranks, for each route that samples.
func eachRoute(t *testing.T, test func(*testing.T, *parallel)) {
	for name, cfg := range map[string]fake.Config{"vllm": {}, "vllm-generate": {Generate: "ids"}, "sglang": {SGLang: true}} {
		cfg.Latency.Fixed = time.Second
		t.Run(name, func(t *testing.T) { inParallel(t, cfg, 3, test) })
	}
}

// converse plays conversations of four turns at once. Each begins with 1,000 ids of its own.
func converse(t *testing.T, p *Policy, conversations int) {
	var group sync.WaitGroup
	for i := range conversations {
		group.Go(func() {
			ctx, held := kvslot.Begin(policy.WithOrigin(t.Context(), policy.Origin{Key: fmt.Sprint(i)}))
			defer held.End()
			ids := rollout.NewTokens(noise(int64(i), 1000)...)
			for turn := range 4 {
				reply, err := p.Generate(ctx, policy.Prompt{Tokens: ids}, sampling(4))
				assert.NoError(t, err)
				ids = ids.Append(reply.Tokens...).Append(300)
				time.Sleep(time.Duration((i*7+turn*3)%10) * 10 * time.Millisecond)
			}
		})
	}
	group.Wait()
}

func TestAConversationStaysOnItsRank(t *testing.T) {
	eachRoute(t, func(t *testing.T, s *parallel) {
		s.firstEngine = 9
		p := s.policy()
		began := time.Now()
		converse(t, p, 30) // they need the caches of all three
		require.Less(t, time.Since(began), 5*time.Second, "four turns of one second")
		var cached int64
		for _, k := range s.ranks {
			require.Greater(t, k.Stats().CachedIDs, int64(20_000))
			cached += k.Stats().CachedIDs
		}
		require.Greater(t, cached, int64(30*3*990), "each later turn finds its prefix")
		got := p.Servers()
		require.Len(t, got, 1)
		require.Equal(t, []int{3, 3 * rankCache}, []int{got[0].Ranks, got[0].CacheSize})
		require.Empty(t, p.Abilities().Warnings)
	})
}

func TestEachRankHasItsOwnLoad(t *testing.T) {
	inParallel(t, steady(), 3, func(t *testing.T, s *parallel) {
		s.firstEngine = 9 // "10" comes before "9" as a text
		p := s.policy(func(c *Config) { c.Connections = 5 })
		converse(t, p, 1)
		time.Sleep(2 * healthEvery)
		for i, k := range s.ranks {
			p.fleet.read(func(l *ledger) { assert.EqualValues(t, k.Stats().CachedIDs, l.replicas[0].ranks[i].load.Hits) })
		}
		require.Equal(t, 5, p.Servers()[0].Limit)
	})
}

func TestARouterOrAProxyIsNotSplit(t *testing.T) {
	inParallel(t, steady(), 2, func(t *testing.T, s *parallel) {
		s.router = true
		play(t.Context(), t, s.policy(), 40)
		require.Zero(t, s.named)
	})
	inParallel(t, steady(), 2, func(t *testing.T, s *parallel) {
		s.proxy = true
		p := s.policy()
		s.with(func() { s.named = 0 })
		play(t.Context(), t, p, 40)
		require.Zero(t, s.named)
		require.Zero(t, p.Servers()[0].CacheSize)
		require.Regexp(t, "refuses a request that names one", p.Abilities().Warnings)
	})
}

func TestAServerMayComeBackWithFewerRanks(t *testing.T) {
	inParallel(t, steady(), 3, func(t *testing.T, s *parallel) {
		p := s.policy()
		s.with(func() { s.ranks = s.ranks[:2] })
		ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: time.Hour})
		require.Equal(t, "a:fake", play(ctx, t, p, 60))
		require.Equal(t, 2, p.Servers()[0].Ranks)
		require.Equal(t, 2, p.fleet.pool.Len())
	})
}

func TestTheProbeRefusesARankWithOtherWeights(t *testing.T) {
	eachRoute(t, func(t *testing.T, s *parallel) {
		s.ranks[2].weights = 0.2
		_, err := s.open()
		require.ErrorContains(t, err, "its rank 2 has other weights")
	})
}

// foreignCheckpoint returns one that the embedded engine cannot run, so that ranks are compared with each other.
func foreignCheckpoint(t *testing.T) string {
	folder := checkpointFolder(t)
	text, err := os.ReadFile(filepath.Join(folder, "config.json"))
	require.NoError(t, err)
	text = []byte(strings.NewReplacer("Qwen", "Other", "qwen", "other", "Llama", "Other", "llama", "other").Replace(string(text)))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "config.json"), text, 0o644))
	return folder
}

// requireTrueVersions samples on all ranks, and returns the number of replies. Each must have the version of
// the weights that have sampled it.
func requireTrueVersions(t *testing.T, s *parallel, p *Policy) (replies int) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var group sync.WaitGroup
	for i := range 60 {
		group.Go(func() {
			c, err := p.Generate(ctx, prompt(1, rollout.TokenID(i)), sampling(8))
			if err == nil {
				s.with(func() {
					assert.EqualValues(t, fmt.Sprint(s.sampled[int64(i)]), c.Versions[0].Version)
					replies++
				})
			}
		})
	}
	group.Wait()
	return replies
}

func TestAnUpdateIsSentOnceAndCheckedOnEachRank(t *testing.T) {
	folder := foreignCheckpoint(t)
	for stuck := range 3 {
		eachRoute(t, func(t *testing.T, s *parallel) {
			p := s.policy()
			require.NoError(t, p.train(t.Context(), "0"))
			require.NoError(t, p.LoadWeights(t.Context(), folder, "1"))
			require.Equal(t, 1, s.loads)
			require.Equal(t, 60, requireTrueVersions(t, s, p))

			s.with(func() { s.ranks[stuck].stuck = true })
			require.ErrorContains(t, p.LoadWeights(t.Context(), folder, "2"), fmt.Sprintf("rank %d: it reported success", stuck))
			require.True(t, s.paused)
			require.Zero(t, requireTrueVersions(t, s, p))
		})
	}
}

// A rank that is added to a running server, or that has missed a trainer's update, has another label.
func TestARankWithAnOldLabelGivesNoReplyOfTheNewVersion(t *testing.T) {
	for _, tc := range []struct {
		name               string
		generate           string
		consensus, trained bool
	}{
		{"asked", "", true, false},
		{"asked under a trainer", "", true, true},
		{"in replies", "ids", true, false},
		{"in replies under a trainer", "ids", true, true},
		{"in replies under a trainer, and the server names only its first rank", "ids", false, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inParallel(t, fake.Config{Generate: tc.generate, Latency: steady().Latency}, 2, func(t *testing.T, s *parallel) {
				s.consensus = tc.consensus
				for _, k := range s.ranks {
					k.weights, k.label = 1, "1"
				}
				p := s.policy()
				if tc.trained {
					require.NoError(t, p.train(t.Context(), "1"))
				}
				require.Equal(t, 60, requireTrueVersions(t, s, p))
				s.with(func() { s.ranks[1].weights, s.ranks[1].label = 0, "0" })
				requireTrueVersions(t, s, p)
			})
		})
	}
}

// Requests that wait for one query of the label get the same error value.
func TestEachRequestCountsOnlyItsOwnAttempts(t *testing.T) {
	inParallel(t, steady(), 2, func(t *testing.T, s *parallel) {
		s.consensus = true
		p := s.policy(func(c *Config) { c.Retries = 0 }) // the other rank is tried all the same, without a random wait
		s.with(func() { s.ranks[1].label = "other" })
		errs := make([]error, 8)
		var group sync.WaitGroup
		for i := range errs {
			group.Go(func() { _, errs[i] = p.Generate(t.Context(), prompt(1, rollout.TokenID(i)), sampling(8)) })
		}
		group.Wait()
		for _, err := range errs {
			require.ErrorContains(t, err, "status 500")
			require.Equal(t, 1, strings.Count(err.Error(), " attempts)"), err)
		}
	})
}

func TestATeacherIsLookedAtOnTheRankThatScored(t *testing.T) {
	eachRoute(t, func(t *testing.T, s *parallel) {
		p := s.policy()
		s.with(func() { s.ranks[1].weights = 1 })
		p.Abilities().Backend.FixWeights()
		var group sync.WaitGroup
		for i := range 60 {
			group.Go(func() {
				if _, err := p.Score(t.Context(), rollout.NewTokens(1), []rollout.TokenID{rollout.TokenID(i)}); err == nil {
					s.with(func() { assert.Zero(t, s.sampled[int64(i)]) })
				}
			})
		}
		group.Wait()
		require.Contains(t, p.Servers()[0].Reason, "no longer the teacher")
	})
}

func TestAPauseReachesEachProcessOfAServer(t *testing.T) {
	slow := fake.Config{Script: fake.Chain(1 << 30), Latency: fake.Latency{PerToken: time.Second}, Interruptible: true}
	inParallel(t, slow, 3, func(t *testing.T, s *parallel) {
		p := s.policy()
		var replies sync.WaitGroup
		for i := range 60 {
			replies.Go(func() {
				_, err := p.Generate(t.Context(), prompt(1, rollout.TokenID(i)), sampling(100))
				assert.NoError(t, err)
			})
		}
		time.Sleep(3 * time.Second)
		for _, k := range s.ranks {
			require.Positive(t, k.Stats().Active)
		}
		began := time.Now()
		resume, err := p.Abilities().Backend.Pause(t.Context())
		require.NoError(t, err)
		require.Less(t, time.Since(began), time.Second)
		resume()
		replies.Wait()
	})
}

func TestCacheTokensDecidesWhoWaitsAndChangesNoID(t *testing.T) {
	long := fake.Config{Script: fake.Chain(1 << 30), Latency: steady().Latency}
	var replies [][]rollout.TokenID
	for _, tc := range []struct {
		tokens        CacheTokens
		conversations int
		waits         bool
	}{{0, 20, false}, {0, 60, true}, {4000, 20, true}, {100_000, 60, false}, {CacheOff, 60, false}} {
		inParallel(t, long, 2, func(t *testing.T, s *parallel) {
			p := s.policy(func(c *Config) { c.CacheTokens = tc.tokens })
			var played sync.WaitGroup
			played.Go(func() { converse(t, p, tc.conversations) })
			time.Sleep(500 * time.Millisecond)
			assert.Equal(t, tc.waits, p.Servers()[0].Open < tc.conversations, "%+v", tc)
			played.Wait()
			reply, err := p.Generate(t.Context(), prompt(1, 2), sampling(1200))
			require.NoError(t, err)
			replies = append(replies, reply.Tokens)
			require.Equal(t, replies[0], reply.Tokens)
		})
	}
	cfg := config("http://a")
	cfg.CacheTokens = 64
	require.ErrorContains(t, cfg.Validate(), "cache_tokens: 64 is too small")
}
