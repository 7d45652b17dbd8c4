package job

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/env/calculator"
	"focus/env/envtest"
	"focus/internal/batch/engine"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// An environment that forks and one that is replayed give the same trees at any concurrency. No
// branch sees the actions of another, and every session is closed once.
func TestBranchesHaveTheirOwnSessions(t *testing.T) {
	var want string
	for _, concurrency := range []int{1, 16} {
		for _, name := range []string{"forked", "replayed"} {
			forked, replayed := &envtest.Forked{}, &envtest.Replayed{}
			e, sessions := env.Env(forked), &forked.Sessions
			if name == "replayed" {
				e, sessions = replayed, &replayed.Sessions
			}
			dir := filepath.Join(t.TempDir(), "run")
			sum, err := opened(t, withEnv(noting, e), treeJob(t), fmt.Sprintf("run.concurrency=%d", concurrency)).Run(t.Context(), Options{Out: dir})
			require.NoError(t, err, name)
			require.Equal(t, 42, sum.Finished)
			require.Zero(t, sum.Failed, "%v", sum.Failures)
			if want == "" {
				want = sum.Verified.Digest
			}
			require.Equal(t, want, sum.Verified.Digest, "%s at concurrency %d", name, concurrency)
			deep := 0
			for _, s := range samplesOf(t, dir) {
				seesOwnNotesAlone(t, s)
				deep = max(deep, len(s.Branch))
			}
			require.Greater(t, deep, 2, "nothing was kept on the way")
			allClosed(t, sessions)
		}
	}
}

// seeing is an allocator that records the trees that it sees.
type seeing struct {
	search.Allocator
	shown func(*search.Node)
}

func (a seeing) Open(v *search.View) search.Selector { return watching{a.Allocator.Open(v), a.shown} }

type watching struct {
	search.Selector
	shown func(*search.Node)
}

func (w watching) Applied(x search.Expansion, nodes []*search.Node) {
	for _, n := range nodes {
		w.shown(n)
	}
	w.Selector.Applied(x, nodes)
}

// The cost of a replay is part of the cost of the branch. The allocator sees it before it
// chooses a branch.
func TestReplayedCallsAreChargedAndShown(t *testing.T) {
	script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return call("note", map[string]string{"word": "w"}), nil
	}
	tree := func(e env.Env, budget int) (nodes, replay int) {
		r := withEnv(script, e)
		config.Register(&r.Strategies, "tree-grpo", "", func(Deps, none) (search.Strategy, error) {
			s := search.TreeGRPO{Trees: 1, Nodes: 6, Rounds: 1}.Strategy()
			s.BranchPoints, s.Budget.ToolCalls = rollout.EveryDecision{}, budget
			for i, p := range s.Passes {
				s.Passes[i].Gate.InFlight = 1
				s.Passes[i].Allocator = seeing{p.Allocator, func(n *search.Node) {
					nodes++
					replay += n.Replay
					if n.Branchable && e.Abilities().Branching() == env.ByReplay {
						require.Equal(t, n.State.Len(), n.Replay, "one call a turn")
					}
				}}
			}
			return s, nil
		})
		_, err := opened(t, r, treeJob(t), "tasks.count=1", "agent.final_answer=false", "run.concurrency=1").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
		require.NoError(t, err)
		return nodes, replay
	}
	forkedAll, none := tree(&envtest.Forked{}, 0)
	replayedAll, shown := tree(&envtest.Replayed{}, 0)
	require.Equal(t, forkedAll, replayedAll, "the same tree without a budget")
	require.Zero(t, none)
	require.Positive(t, shown)
	forked, _ := tree(&envtest.Forked{}, 15)
	replayed, _ := tree(&envtest.Replayed{}, 15)
	require.Less(t, forked, forkedAll)
	require.Less(t, replayed, forked, "what is replayed is paid for")
}

// If a replay gives other results than before, the branch fails and is not tried again. Other
// rollouts do not fail.
func TestReplayThatDiffersFailsItsBranch(t *testing.T) {
	e := &envtest.Replayed{DriftFrom: 2}
	dir := filepath.Join(t.TempDir(), "run")
	sum, err := opened(t, withEnv(noting, e), treeJob(t), "tasks.count=1", "run.concurrency=1", "run.give_up_after=-1").Run(t.Context(), Options{Out: dir})
	require.NoError(t, err)
	require.Equal(t, 14, sum.Finished)
	require.Positive(t, sum.Failed)
	require.Equal(t, sum.Failed, sum.Failures["replay_differs"], "%v", sum.Failures)
	require.Zero(t, sum.Retries)
	failed := 0
	for _, n := range nodesOf(t, dir) {
		if n.Status == "failed:replay_differs" {
			failed++
			require.Positive(t, n.Depth)
			require.Empty(t, n.IDs, "nothing was sampled")
		}
	}
	require.Equal(t, sum.Failed, failed)
	for _, s := range samplesOf(t, dir) {
		if s.StopReason == rollout.StopFailed {
			require.False(t, s.Valid)
			require.Nil(t, s.Reward)
		}
	}
	allClosed(t, &e.Sessions)
}

func TestEnvironmentsThatCannotBranchAreRefused(t *testing.T) {
	open := func(e env.Env, set ...string) error {
		p, err := Parse(withEnv(noting, e), "job.yaml", []byte(treeJob(t)), set)
		require.NoError(t, err)
		l, err := p.Open(t.Context())
		if err == nil {
			require.NoError(t, l.Close())
		}
		return err
	}
	sessions := &envtest.Sessions{}
	err := open(sessions)
	require.ErrorContains(t, err, "search: tree-grpo branches in the middle of a rollout, but the environment *envtest.Sessions can only start at the beginning")
	require.NotContains(t, err.Error(), "\n", "one problem is one line")
	made, _ := sessions.Count()
	require.Zero(t, made, "it was refused before anything started")
	require.NoError(t, open(sessions, "search={kind: group, size: 2}"), "independent rollouts need no branching")
	require.NoError(t, open(&envtest.Replayed{}, "context={kind: keep_recent}"))
}

// If a fork fails, only its own branch is tried again. The checkpoint and its other branches do
// not change.
func TestFailedForkChangesNoOtherBranch(t *testing.T) {
	synctest.Test(t, forkThatFails)
}

func forkThatFails(t *testing.T) {
	run := func(onFork func([]string) error, set ...string) (Summary, *envtest.Forked) {
		e := &envtest.Forked{OnFork: onFork}
		sum, err := opened(t, withEnv(noting, e), treeJob(t), set...).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
		require.NoError(t, err)
		require.Equal(t, 42, sum.Finished)
		allClosed(t, &e.Sessions)
		return sum, e
	}
	clean, _ := run(nil)
	var forks atomic.Int64
	sum, _ := run(func([]string) error {
		if n := forks.Add(1); n < 120 && n%4 == 0 {
			return errors.New("no room for a session")
		}
		return nil
	}, "run.retries=20")
	require.Positive(t, sum.Retries)
	require.Equal(t, int(sum.Retries), sum.Failures["environment"])
	require.Equal(t, clean.Verified.Digest, sum.Verified.Digest, "a retry changes nothing in the rows")
}

// All sessions are closed after a stop, a cancellation and a failure.
func TestSessionsAreClosedHoweverTheRunEnds(t *testing.T) {
	for name, c := range map[string]struct {
		script func(cancel func()) scripted.Script
		broken func(*envtest.Sessions)
		set    []string
		gaveUp bool
	}{
		"cancelled": {script: func(cancel func()) scripted.Script {
			return func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
				if c.N >= 40 {
					cancel()
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return noting(ctx, c)
			}
		}},
		"given up": {gaveUp: true, set: []string{"run.retries=-1", "run.give_up_after=3"}, broken: func(w *envtest.Sessions) {
			w.OnStep = func(words []string) error {
				if len(words) > 1 {
					return errors.New("broken")
				}
				return nil
			}
		}},
		"no session to be had": {gaveUp: true, set: []string{"run.retries=-1", "run.give_up_after=3"}, broken: func(w *envtest.Sessions) {
			w.OnReset = func(n int) error {
				if n > 1 {
					return errors.New("no room")
				}
				return nil
			}
		}},
		"a panic": {gaveUp: true, set: []string{"run.retries=-1", "run.give_up_after=3"}, script: func(func()) scripted.Script {
			return func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
				if c.N > 5 {
					panic("boom")
				}
				return noting(ctx, c)
			}
		}},
	} {
		for _, kind := range []string{"forked", "replayed"} {
			t.Run(name+", "+kind, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				forked, replayed := &envtest.Forked{}, &envtest.Replayed{}
				e, sessions := env.Env(forked), &forked.Sessions
				if kind == "replayed" {
					e, sessions = replayed, &replayed.Sessions
				}
				script := scripted.Script(noting)
				if c.script != nil {
					script = c.script(cancel)
				}
				if c.broken != nil {
					c.broken(sessions)
				}
				l := opened(t, withEnv(script, e), treeJob(t), c.set...)
				sum, err := l.Run(ctx, Options{Out: filepath.Join(t.TempDir(), "run")})
				if c.gaveUp {
					_, ok := errors.AsType[*engine.GaveUpError](err)
					require.True(t, ok, "got %v", err)
				} else {
					require.NoError(t, err)
					require.Positive(t, sum.Dropped)
				}
				require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
				allClosed(t, sessions)
			})
		}
	}
}

// All sessions are closed if the writer refuses a row.
func TestSessionsAreClosedWhenRowsAreRefused(t *testing.T) {
	e := &envtest.Forked{}
	r := withEnv(noting, e)
	config.Register(&r.Estimators, "rloo", "", func(Deps, none) (Estimator, error) { return Estimator{Estimate: nonsense}, nil })
	l := opened(t, r, treeJob(t), "run.concurrency=2")
	_, err := l.Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.Error(t, err)
	require.True(t, strings.Contains(err.Error(), "write group of task"), "%v", err)
	allClosed(t, &e.Sessions)
}

// Only strategies that use estimates need a value model.
func TestStrategiesWithoutTheirValueModelAreRefused(t *testing.T) {
	e, err := calculator.New(calculator.Config{})
	require.NoError(t, err)
	beam, first, puct := search.DefaultBeam(), search.DefaultBestFirst(), search.DefaultPUCT()
	for _, s := range []search.Strategy{beam.Strategy(), first.Strategy(), puct.Strategy(), search.Group{Size: 2}.Strategy()} {
		require.NoError(t, wiring.CheckFit(s, e, contexts.AppendOnly{}, false), s.Name)
	}
	beam.Rank, first.Rank, puct.Step = search.ByEstimate, search.ByEstimate, 1
	for _, s := range []search.Strategy{beam.Strategy(), first.Strategy(), puct.Strategy()} {
		require.ErrorContains(t, wiring.CheckFit(s, e, contexts.AppendOnly{}, false), s.Name+" needs a value model")
		require.NoError(t, wiring.CheckFit(s, e, contexts.AppendOnly{}, true), s.Name)
	}
}

// A budget that is too small for one expansion is refused before the start. The error says how
// much one expansion may need.
func TestTooSmallBudgetsAreRefused(t *testing.T) {
	for budget, want := range map[string]string{
		"generated_tokens: 300": "search.budget: generated_tokens is too small",
		"turns: 1":              "search.budget: turns is too small",
	} {
		r := registry(guess)
		config.Register(&r.Strategies, "group", "", func(_ Deps, c struct {
			Budget search.Cost `yaml:"budget"`
		}) (search.Strategy, error) {
			s := search.Group{Size: 4}.Strategy()
			s.Budget = c.Budget
			return s, nil
		})
		p, err := Parse(r, "job.yaml", []byte(job), []string{"search={kind: group, budget: {" + budget + "}}"})
		require.NoError(t, err)
		_, err = p.Open(t.Context())
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, "may need 5 turns and 2560 generated tokens")
	}
}

// A trigger is refused before the start if the environment does not have its counter.
func TestTriggersWithoutTheirCounterAreRefused(t *testing.T) {
	r := registry(guess)
	config.Register(&r.Managers, "append_only", "", func(Deps, none) (contexts.Manager, error) {
		return contexts.NewKeepRecent(2, contexts.StateCounter{})
	})
	p, err := Parse(r, "job.yaml", []byte(job), nil)
	require.NoError(t, err)
	_, err = p.Open(t.Context())
	require.ErrorContains(t, err, `the state has no "calls_remaining"`)
}
