package server

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fake"
	"focus/internal/fault/blame"
	"focus/internal/host/kvslot"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestConversationsStayWithinTheCache(t *testing.T) {
	const cache, talks, turns, observation = 4000, 16, 8, 120
	inCluster(t, func(t *testing.T, c *cluster) {
		server := c.start("a", fake.Config{Slots: 64, Cache: cache, Latency: fake.Latency{Fixed: time.Second}})
		p, before := c.policy("a"), computed([]*fake.Endpoint{server})
		var group sync.WaitGroup
		for i := range int64(talks) {
			group.Go(func() {
				ctx, held := kvslot.Begin(t.Context())
				defer held.End()
				var ids rollout.Tokens
				for turn := range int64(turns) {
					ids = ids.Append(noise(i*turns+turn, observation)...)
					reply, err := p.Generate(ctx, policy.Prompt{Tokens: ids}, sampling(4))
					assert.NoError(t, err)
					ids = ids.Append(reply.Tokens...)
					time.Sleep(time.Second)
				}
			})
		}
		group.Wait()
		again := computed([]*fake.Endpoint{server}) - before - talks*turns*observation
		got := p.Servers()[0]
		assert.Less(t, again, float64(got.PromptTokens)/5)
		assert.InDelta(t, again, got.RecomputedTokens, again/10, "the count is that of the server")
		assert.Equal(t, cache, got.CacheSize)
	})
}

func TestOnlyARolloutNamesItsRow(t *testing.T) {
	task, row := taskAndRow(policy.Origin{Session: "task", Key: "second draw"})
	assert.Equal(t, []string{"second draw", "task"}, []string{task, row})
	task, row = taskAndRow(policy.Origin{Session: "second draw"})
	assert.Equal(t, []string{"second draw", ""}, []string{task, row})
}

// endless writes after the id 999 a reply without an end, which depends on the seed. It is certain of all ids after the first 100.
func endless(r *fake.Request, out *fake.Reply) {
	if r.Prompt[0] != 999 {
		fake.Chain(32)(r, out)
		return
	}
	for n := len(r.Prompt); n < 2000; n++ {
		out.Tokens = append(out.Tokens, rollout.TokenID(1000+uint64(r.Seed)%9973))
		out.Logprobs = append(out.Logprobs, float32(min(0, n-100))/100)
	}
}

func TestALoopInALaterPartIsNotSuspect(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", fake.Config{Cache: 100_000, Script: endless})
		p := c.policy("a")
		got, err := p.Generate(t.Context(), prompt(999), sampling(1500))
		require.NoError(t, err)
		assert.Len(t, got.Tokens, 1500)
		assert.EqualValues(t, 3, p.Servers()[0].Requests)
		assert.Zero(t, p.stats.rescored.Load())
	})
}

func TestAnOutageDoesNotChangeTheParts(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		cfg := fake.Config{Cache: 100_000, Script: endless}
		c.start("a", cfg)
		p := c.policy("a")
		want, err := p.Generate(t.Context(), prompt(999), sampling(1500))
		require.NoError(t, err)
		c.kill("a")
		time.Sleep(time.Minute)
		require.Zero(t, p.fleet.pool.Len())
		time.AfterFunc(time.Second, func() { c.start("a", cfg) })
		got, err := p.Generate(blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: time.Hour}), prompt(999), sampling(1500))
		require.NoError(t, err)
		assert.True(t, slices.Equal(want.Tokens, got.Tokens), "the same seed gives the same ids")
	})
}

func TestOnlyServersWithOneKindOfLogprobsShareAReply(t *testing.T) {
	withCache := func(d *dialect.Dialect) *probeResult {
		return &probeResult{id: dialect.Identity{Dialect: d, Cache: 1000}}
	}
	assert.True(t, canShareReplies([]*probeResult{withCache(dialect.VLLM()), withCache(dialect.VLLMGenerate())}))
	assert.False(t, canShareReplies([]*probeResult{withCache(dialect.VLLM()), withCache(dialect.SGLang())}))
	assert.False(t, canShareReplies([]*probeResult{withCache(dialect.Named("llama"))}))
}

func TestALongReplyIsSampledInParts(t *testing.T) {
	// The model counts, and ends at a length.
	for _, tc := range []struct {
		length int
		want   rollout.Finish
	}{
		{512, rollout.FinishStop},
		{513, rollout.FinishStop},
		{1300, rollout.FinishStop},
		{5000, rollout.FinishLength},
	} {
		t.Run(fmt.Sprint(tc.length), func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster) {
				var seeds sync.Map
				c.start("a", fake.Config{Cache: 100_000, Script: func(r *fake.Request, out *fake.Reply) {
					if r.Prompt[0] != 999 {
						fake.Chain(32)(r, out)
						return
					}
					_, used := seeds.LoadOrStore(r.Seed, true)
					assert.False(t, used, "each part has its own seed")
					for n := len(r.Prompt); n < tc.length; n++ {
						out.Tokens = append(out.Tokens, rollout.TokenID(1000+n))
					}
					out.Tokens = append(out.Tokens, scripted.IMEnd)
				}})
				p := c.policy("a")
				got, err := p.Generate(t.Context(), prompt(999), sampling(1500))
				require.NoError(t, err)
				n := min(tc.length, 1500)
				require.Equal(t, []any{tc.want, n, n, n}, []any{got.Finish, len(got.Tokens), len(got.Logprobs), got.Versions[0].End})
				for i, id := range got.Tokens[:n-1] {
					require.EqualValues(t, 1001+i, id)
				}
				require.EqualValues(t, (n+511)/512, p.Servers()[0].Requests)
			})
		})
	}
}
