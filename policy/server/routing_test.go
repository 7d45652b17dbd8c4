package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"golang.org/x/sync/errgroup"

	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// workload is a set of tasks. All begin with the same 256 ids, and then have ids of their own.
type workload struct {
	name                  string
	tasks, atOnce, prompt int
	// A task has from turns to twice as many turns in a row. The first ones are sampled twice.
	turns, forks int
	// uneven gives each task from 1 to forks such turns.
	uneven bool
}

func workloads() []workload {
	return []workload{
		{name: "trees", tasks: 48, atOnce: 24, prompt: 1500, turns: 3, forks: 3},
		{name: "uneven trees", tasks: 48, atOnce: 24, prompt: 1500, turns: 3, forks: 4, uneven: true},
		{name: "conversations", tasks: 96, atOnce: 64, prompt: 500, turns: 8},
	}
}

// replicaConfig is slow, so that the time of a run is that of the replicas and not that of the CPU.
func replicaConfig() fake.Config {
	return fake.Config{EOS: scripted.IMEnd, Slots: 8, Cache: 48_000, Latency: fake.Latency{PerToken: 40 * time.Millisecond, PerPromptToken: 1600 * time.Microsecond}}
}

func noise(seed int64, n int) []rollout.TokenID {
	random, ids := rand.New(rand.NewPCG(uint64(seed), 1)), make([]rollout.TokenID, n)
	for i := range ids {
		ids[i] = 300 + random.Int32N(30_000)
	}
	return ids
}

// outcome is what a workload cost.
type outcome struct{ computed, seconds float64 }

// run sends the requests to the policies in turn. They are the same requests in every run.
func (w workload) run(ctx context.Context, t testing.TB, replicas []*fake.Endpoint, policies ...*Policy) outcome {
	var sent atomic.Int64
	var grow func(ctx context.Context, ids rollout.Tokens, turn, turns, forks int)
	grow = func(ctx context.Context, ids rollout.Tokens, turn, turns, forks int) {
		var group sync.WaitGroup
		for branch := int64(0); turn < turns && (branch == 0 || branch == 1 && turn < forks); branch++ {
			group.Go(func() {
				sp := sampling(128)
				sp.Seed = int64(ids.Hash()>>8) + branch
				c, err := policies[int(sent.Add(1))%len(policies)].Generate(ctx, policy.Prompt{Tokens: ids}, sp)
				if ctx.Err() == nil && assert.NoError(t, err) {
					grow(ctx, ids.Append(c.Tokens...).Append(noise(sp.Seed, 150)...), turn+1, turns, forks)
				}
			})
		}
		group.Wait()
	}
	started, before := time.Now(), computed(replicas)
	var tasks errgroup.Group
	tasks.SetLimit(w.atOnce)
	for task := range w.tasks {
		tasks.Go(func() error {
			ctx := policy.WithOrigin(ctx, policy.Origin{Session: fmt.Sprint(w.name, task)})
			own := noise(int64(task), w.prompt)
			forks := w.forks
			if w.uneven {
				forks -= int(own[1]) % w.forks
			}
			grow(ctx, rollout.NewTokens(noise(-1, 256)...).Append(own...), 0, w.turns+int(own[0])%(w.turns+1), forks)
			return nil
		})
	}
	assert.NoError(t, tasks.Wait())
	return outcome{computed(replicas) - before, time.Since(started).Seconds()}
}

func computed(replicas []*fake.Endpoint) (ids float64) {
	for _, r := range replicas {
		s := r.Stats()
		ids += float64(s.PromptIDs - s.CachedIDs)
	}
	return ids
}

func TestThePoolComputesAtMostHalfOfRoundRobin(t *testing.T) {
	slowtest.Mark(t)
	for _, w := range workloads() {
		over := func(groups ...string) (got outcome) {
			inCluster(t, func(t *testing.T, c *cluster) {
				var replicas []*fake.Endpoint
				var policies []*Policy
				for _, hosts := range groups {
					for host := range strings.FieldsSeq(hosts) {
						replicas = append(replicas, c.start(host, replicaConfig()))
					}
					policies = append(policies, c.policy(hosts))
				}
				got = w.run(t.Context(), t, replicas, policies...)
			})
			return got
		}
		pooled, inTurn := over("a b c d"), over("a", "b", "c", "d")
		t.Logf("%s: pool %.1f, round robin %.1f", w.name, pooled, inTurn)
		assert.LessOrEqual(t, pooled.computed, inTurn.computed/2, w.name)
	}
}
