package job

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/env"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/internal/batch/tally"
	"focus/internal/config"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// loaded is a policy with one server, which takes a second for a reply and reports its load.
type loaded struct {
	policy.Policy
	connections, slots chan struct{}
	waiting            atomic.Int64
}

func (p *loaded) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	p.connections <- struct{}{}
	p.waiting.Add(1)
	p.slots <- struct{}{}
	p.waiting.Add(-1)
	time.Sleep(time.Second)
	<-p.slots
	<-p.connections
	return p.Policy.Generate(ctx, prompt, sp)
}

func (p *loaded) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	backendtest.Override(&can).Servers = func() []policy.Server {
		return []policy.Server{{State: "up", Open: len(p.connections), Waiting: int(p.waiting.Load())}}
	}
	return can
}

func TestTheSummarySaysWhatBoundedTheJob(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range []struct {
		name                            string
		slots, connections, concurrency int
		step, score                     time.Duration
		starved, needsSplit             bool
		by, key                         string
	}{
		{name: "a full server", slots: 2, by: "servers", key: "policy.urls"},
		{name: "few connections", connections: 2, by: "servers", key: "policy.connections"},
		{name: "all rollouts in flight", concurrency: 100, by: "servers", key: "policy.urls"},
		{name: "slow steps", step: 3 * time.Second, by: "environment", key: "python.workers"},
		{name: "slow steps beside an idle worker", step: 3 * time.Second, needsSplit: true, by: "environment", key: "env.split_groups"},
		{name: "quick steps beside an idle worker", score: 5 * time.Second, needsSplit: true, by: "rewards", key: "reward.connections"},
		{name: "slow rewards", score: 5 * time.Second, by: "rewards", key: "reward.connections"},
		{name: "an idle server", concurrency: 2, step: time.Second / 10, score: time.Second / 10, by: "run.concurrency", key: "run.concurrency"},
		{name: "no free core", starved: true, step: 3 * time.Second, by: "focus", key: "--listen"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := registry(guess)
				Register(&r.Policies, Kind{Name: "server", Faster: tally.Change("add replicas to", "policy.urls", "")}, func(Deps, none) (policy.Policy, error) {
					return &loaded{Policy: scripted.New(guess), connections: make(chan struct{}, cmp.Or(c.connections, 100)), slots: make(chan struct{}, cmp.Or(c.slots, 100))}, nil
				})
				Register(&r.Envs, Kind{Name: "python", Faster: tally.Change("raise", "python.workers", "")}, func(_ Deps, keys calculator.Config) (env.Env, error) {
					e, err := calculator.New(keys)
					return outageEnv{e, func() error { time.Sleep(c.step); return nil }}, err
				})
				Register(&r.Rewards, Kind{Name: "http", Faster: tally.Change("raise", "reward.connections", "")}, func(Deps, none) (Reward, error) {
					return Reward{Weight: 1, Name: "length", Score: func(ctx context.Context, s []reward.Sample) []reward.Score {
						time.Sleep(c.score)
						return new(calls).length(ctx, s)
					}}, nil
				})
				l := opened(t, r, job, "policy={kind: server}", "env={kind: python}", "reward={kind: http}", "warnings.env-reward-unused=ignore", fmt.Sprint("run.concurrency=", cmp.Or(c.concurrency, 8)))
				l.starved = func() bool { return c.starved }
				l.needsSplit = func() bool { return c.needsSplit }
				sum, err := l.Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
				require.NoError(t, err)
				assert.Equal(t, []string{c.by, c.key}, []string{sum.Bound.By, sum.Bound.Key})
				assert.InDelta(t, 0.8, sum.Bound.Share, 0.21)
			})
		})
	}
}

func TestMoreWorkThanCoresIsSeen(t *testing.T) {
	var done atomic.Bool
	var spinning sync.WaitGroup
	for range 2*runtime.GOMAXPROCS(0) + 8 {
		spinning.Go(func() {
			for !done.Load() {
				runtime.Gosched()
			}
		})
	}
	defer spinning.Wait()
	defer done.Store(true)
	slowtest.WaitUntil(t, "the lack of cores is seen", starved) // the runtime's counts are approximate
}

func TestAdviceNamesTheLimitOfEachReward(t *testing.T) {
	r := NewRegistry()
	for _, kind := range []Kind{
		{Name: "exact"},
		{Name: "python", Faster: tally.Change("raise", "python.workers", "")},
		{Name: "math", Faster: tally.Change("raise", "python.workers", "")},
		{Name: "command", Faster: tally.Change("raise", "reward.workers", "")},
	} {
		Register(&r.Rewards, kind, func(Deps, none) (Reward, error) { return Reward{}, nil })
	}
	got := remedyOf(&r.Rewards, []config.Section{{Kind: "exact"}, {Kind: "score.py"}, {Kind: "math"}, {Kind: "command"}, {Kind: "exact"}})
	assert.Equal(t, tally.Remedy{Key: "python.workers", Advice: "raise `python.workers`; or raise `reward.workers`"}, got)
	assert.Contains(t, remedyOf(&r.Rewards, []config.Section{{Kind: "object:score"}}).Advice, "your own process", "more workers cannot help an object")
}
