package job

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/env/envtest"
	"focus/env/reward"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/host/account"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// delays are planted in the parts of a job.
type delays struct{ reply, reset, step, fork, manager, credit, reward time.Duration }

// pondering is a context manager that takes time before each reply, and changes nothing.
type pondering struct {
	contexts.Base
	takes time.Duration
}

func (pondering) ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool { return true }

func (p pondering) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	time.Sleep(p.takes)
	return contexts.Result{}, contexts.ErrDeclined
}

// delayedEnv adds delays to an environment.
type delayedEnv struct {
	env.Env
	delays
}

func (e delayedEnv) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	time.Sleep(e.reset)
	return e.Env.Reset(ctx, task)
}

func (e delayedEnv) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	time.Sleep(e.step)
	return e.Env.Step(ctx, s, a)
}

func (e delayedEnv) Abilities() env.Abilities {
	can := e.Env.Abilities()
	if fork := can.Fork; fork != nil {
		can.Fork = func(ctx context.Context, s env.Session) (env.Session, error) {
			time.Sleep(e.fork)
			return fork(ctx, s)
		}
	}
	return can
}

// delayed plays one task. Each rollout has two steps, and then a third reply as its final answer.
func delayed(t *testing.T, d delays, e env.Env, strategy search.Strategy, set ...string) Summary {
	r := withEnv(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		time.Sleep(d.reply)
		return call("note", map[string]string{"word": "w"}), nil
	}, delayedEnv{e, d})
	config.Register(&r.Strategies, "given", "", func(Deps, none) (search.Strategy, error) { return strategy, nil })
	config.Register(&r.Managers, "pondering", "", func(Deps, none) (contexts.Manager, error) { return pondering{takes: d.manager}, nil })
	config.Register(&r.Estimators, "slow", "", func(Deps, none) (Estimator, error) {
		plain := credit.Estimator{Method: credit.Chain{Base: credit.BaseGRPO}, Options: credit.DefaultOptions()}
		return Estimator{Estimate: func(tree credit.Tree) (*credit.Credit, error) {
			time.Sleep(d.credit)
			return plain.Estimate(tree)
		}}, nil
	})
	config.Register(&r.Rewards, "slow", "", func(Deps, none) (Reward, error) {
		return Reward{Weight: 1, Name: "length", Score: func(ctx context.Context, s []reward.Sample) []reward.Score {
			time.Sleep(d.reward)
			return new(calls).length(ctx, s)
		}}, nil
	})
	set = append([]string{"tasks.count=1", "agent.max_steps=2", "search={kind: given}", "context={kind: pondering}", "credit={kind: slow}", "reward={kind: slow}", "warnings.env-reward-unused=ignore"}, set...)
	sum, err := opened(t, r, treeJob(t), set...).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	return sum
}

func assertSeconds(t *testing.T, want, got rollout.Seconds) {
	t.Helper()
	for _, p := range account.Parts(account.Add(got, -1, want)) {
		assert.InDelta(t, 0, p.Seconds, 1e-6, "%s: want %+v, got %+v", p.Name, want, got)
	}
}

func TestTheAccountNamesAPlantedDelay(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		delays delays
		want   rollout.Seconds
		by     string
	}{
		"replies":   {delays{reply: s}, rollout.Seconds{Server: 3}, "servers"},
		"the reset": {delays{reset: s}, rollout.Seconds{Environment: 1}, "environment"},
		"steps":     {delays{step: s}, rollout.Seconds{Environment: 2}, "environment"},
		"a manager": {delays{manager: s}, rollout.Seconds{Methods: 2}, "methods"},
		"a credit":  {delays{credit: s}, rollout.Seconds{Methods: 1}, "methods"},
		"a reward":  {delays{reply: s, reward: 18 * s}, rollout.Seconds{Server: 3, Reward: 18}, "rewards"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sum := delayed(t, c.delays, new(envtest.Sessions), search.Group{Size: 2}.Strategy())
				assert.Equal(t, 2, sum.Seconds.Rollouts)
				assertSeconds(t, c.want, sum.Seconds.Mean)
				assertSeconds(t, c.want, sum.Seconds.Slowest)
				assert.Equal(t, c.by, sum.Bound.By)
			})
		})
	}
}

func TestARolloutWaitsForItsPlaceInTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sum := delayed(t, delays{reply: time.Second}, new(envtest.Sessions), search.Group{Size: 3}.Strategy(), "run.concurrency=1")
		assertSeconds(t, rollout.Seconds{Server: 3, Queue: 3}, sum.Seconds.Mean)
		assertSeconds(t, rollout.Seconds{Server: 3, Queue: 6}, sum.Seconds.Slowest)

		stored, _, err := rundir.LastProgress(sum.Dir)
		require.NoError(t, err)
		assert.Equal(t, sum.Seconds, stored.Seconds)
		assert.Equal(t, sum.Bound, stored.Bound)
		run, err := dataset.Read(sum.Dir)
		require.NoError(t, err)
		parts, err := run.Indexes()
		require.NoError(t, err)
		micros := map[int64]rollout.RolloutID{}
		for _, entry := range parts[0].Rollouts {
			micros[entry.Micros] = entry.ID
		}
		assert.Len(t, micros, 3)
		assert.Equal(t, sum.Seconds.SlowestID, micros[9e6])
	})
}

// trunkAndBranches plays one rollout, and then a branch from each of its checkpoints.
func trunkAndBranches() search.Strategy {
	return search.Strategy{
		Name: "two-passes", BranchPoints: rollout.EveryDecision{},
		Passes: []search.Pass{{Allocator: search.Roots{Count: 1, Keep: true}}, {Allocator: everyNode{}}},
	}
}

func TestABranchHasTheTimeOfItsTrunkAndOfItsReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sum := delayed(t, delays{reset: 10 * time.Second}, new(envtest.Replayed), trunkAndBranches())
		assertSeconds(t, rollout.Seconds{Environment: 10, Replay: 10}, sum.Seconds.Slowest)
		assert.InDelta(t, sum.Elapsed, sum.Seconds.Slowest.Total(), 1e-6, "the group lasts as long as its slowest rollout")
	})
}

func TestCopiesCountAsReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sum := delayed(t, delays{fork: time.Second}, new(envtest.Forked), trunkAndBranches())
		assertSeconds(t, rollout.Seconds{Replay: sum.Elapsed}, sum.Seconds.Slowest)
		assert.Equal(t, "replay", sum.Bound.By)
	})
}
