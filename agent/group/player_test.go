package group_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/agent/group"
	contexts "focus/context"
	"focus/env"
	"focus/env/calculator"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// cmd/library_test.go compares the rows of a Player with those of a job.

const step = `<tool_call>{"name": "calculator", "arguments": {"expression": "1+1"}}</tool_call>`

func sums() group.Config {
	model := scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		return append(scripted.Encode(step), scripted.IMEnd), nil
	})
	return group.Config{Agent: agent.Config{Policy: model, Env: must(calculator.New(calculator.Config{})), MaxSteps: 3}}
}

type changedEnv struct {
	env.Env
	change func(*env.Abilities)
}

func (e changedEnv) Abilities() env.Abilities {
	can := e.Env.Abilities()
	e.change(&can)
	return can
}

// rawPolicy says that its logprobs are those before the temperature.
type rawPolicy struct{ policy.Policy }

func (p rawPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Description.LogprobMode = string(rollout.LogprobsRaw)
	return can
}

func TestWhatOnlyAJobCanPlayIsRefused(t *testing.T) {
	run := func(context.Context, *search.FuncTree) error { return nil }
	beam := search.DefaultBeam()
	beam.Rank = search.ByEstimate
	hot := search.Group{Size: 2}.Strategy()
	hot.Passes[0].Proposal = search.Mixture{Parts: []search.Part{
		{Weight: 1, Sampling: search.Sampling{Name: search.AnchorName}},
		{Weight: 1, Sampling: search.Sampling{Name: "hot", Params: &rollout.SamplingParams{Temperature: 1.5, TopP: 1}}},
	}}
	for says, change := range map[string]func(*group.Config){
		"size is 0":           func(c *group.Config) { c.Search = search.Group{} },
		"turns of mistakes":   func(c *group.Config) { c.Search = search.DefaultRewind() },
		"needs Config.Value":  func(c *group.Config) { c.Search = beam },
		"set PlannedRollouts": func(c *group.Config) { c.Search = search.Func{Run: run} },
		"contexts.Segments":   func(c *group.Config) { c.Search = search.DefaultTreePO() },
		"temperature 1 without truncation": func(c *group.Config) {
			c.Search = hot
			c.Agent.Sampling = rollout.SamplingParams{Temperature: 0.7, TopP: 1}
		},
		"processed logprobs": func(c *group.Config) {
			c.Search = hot
			c.Agent.Policy = rawPolicy{c.Agent.Policy}
		},
		"gives no rewards": func(c *group.Config) {
			c.Agent.Env = changedEnv{c.Agent.Env, func(can *env.Abilities) { can.Unscored = true }}
		},
	} {
		c := sums()
		change(&c)
		_, err := group.New(t.Context(), c)
		require.ErrorContains(t, err, says)
	}

	c := sums()
	p := must(group.New(t.Context(), c))
	tree := must(p.Play(t.Context(), c.Agent.Env.Abilities().Task(1, 0)))
	named := credit.DefaultOptions()
	named.DropZeroSpread = true
	named.DropBy = "acc"
	mistake := credit.Term{Weight: 1, Method: &credit.Mistake{Base: credit.BaseGRPO}}
	for says, e := range map[string]credit.Estimator{
		"turns of mistakes": {Method: &credit.Combine{Terms: []credit.Term{mistake}}},
		"DropBy":            {Method: credit.Pairs{}, Options: named},
		"Method is missing": {},
	} {
		_, err := p.Rows(tree, e)
		require.ErrorContains(t, err, says)
	}
	_, err := new(group.Player).Play(t.Context(), rollout.Task{})
	require.ErrorContains(t, err, "group.New")
}

// The other rollouts would be the short ones, and a biased sample.
func TestABrokenRolloutLeavesNoTree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("the server is gone")
		var calls atomic.Int64
		c := sums()
		c.Agent.Policy = scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
			if calls.Add(1) >= 5 {
				return nil, broken
			}
			return append(scripted.Encode("Two."), scripted.IMEnd), nil
		})
		task := c.Agent.Env.Abilities().Task(1, 0)
		tree, err := must(group.New(t.Context(), c)).Play(t.Context(), task)
		require.ErrorIs(t, err, broken)
		require.Nil(t, tree)

		c = sums()
		c.Value = func(context.Context, rollout.State) (float64, error) { return 0, broken }
		_, err = must(group.New(t.Context(), c)).Play(t.Context(), task)
		require.ErrorIs(t, err, broken)

		c = sums()
		c.Search = search.Func{Run: func(context.Context, *search.FuncTree) error { return broken }, PlannedRollouts: 1}
		_, err = must(group.New(t.Context(), c)).Play(t.Context(), task)
		require.ErrorIs(t, err, broken)

		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		_, err = must(group.New(t.Context(), sums())).Play(cancelled, task)
		require.ErrorIs(t, err, context.Canceled)
	})
}

// flakyEnv fails in its second step.
type flakyEnv struct {
	env.Env
	steps atomic.Int64
}

func (e *flakyEnv) Step(ctx context.Context, s env.Session, action rollout.Action) (env.Session, *rollout.Transition, error) {
	if e.steps.Add(1) == 2 {
		return s, nil, errors.New("the connection was reset")
	}
	return e.Env.Step(ctx, s, action)
}

// If a retry sampled again, the replies after which an environment breaks would be rare in the rows.
func TestARetryKeepsTheRepliesOfItsRollout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		c := sums()
		task := c.Agent.Env.Abilities().Task(1, 0)
		c.Search = search.Group{Size: 1}
		c.Agent.Env = &flakyEnv{Env: c.Agent.Env}
		c.Agent.Policy = scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
			calls.Add(1)
			return append(scripted.Encode(step), scripted.IMEnd), nil
		})
		tree, err := must(group.New(t.Context(), c)).Play(t.Context(), task)
		require.NoError(t, err)
		end := tree.Node(1)
		require.True(t, end.State.Reason().Scored())
		require.Equal(t, 2, end.Attempt)
		require.EqualValues(t, end.State.Len(), calls.Load())
	})
}

func TestAPromptThatIsTooLongStaysInTheTree(t *testing.T) {
	c := sums()
	c.Agent.Policy = scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		return nil, policy.ErrContextFull
	})
	tree, err := must(group.New(t.Context(), c)).Play(t.Context(), c.Agent.Env.Abilities().Task(1, 0))
	require.NoError(t, err)
	require.Len(t, tree.Node(search.Root).Children(), 8)
	require.Equal(t, rollout.StopFailed, tree.Node(1).State.Reason())
}

func TestABudgetWithoutRoomForOneExpansionIsRefused(t *testing.T) {
	small := search.Cost{GeneratedTokens: 1}
	builtIn := search.Group{Size: 2}.Strategy()
	builtIn.Budget = small
	run := func(_ context.Context, tree *search.FuncTree) error {
		_, err := tree.Expand(search.Fork{From: tree.Root.Times(2)})
		return err
	}
	ofPass := search.Group{Size: 2}.Strategy()
	ofPass.Passes = []search.Pass{{Allocator: search.Roots{Count: 2}, Budget: search.Cost{Turns: 1}}}
	for _, s := range []search.Strategy{builtIn, ofPass, search.Func{Run: run, Budget: small, PlannedRollouts: 2}.Strategy()} {
		c := sums()
		c.Search = s
		_, err := must(group.New(t.Context(), c)).Play(t.Context(), c.Agent.Env.Abilities().Task(1, 0))
		require.ErrorContains(t, err, "too small for one expansion", s.Name)
	}
}

// scoringManager scores a text of 10,000 tokens before each action.
type scoringManager struct{ contexts.AppendOnly }

func (m scoringManager) Apply(ctx context.Context, s rollout.State, action rollout.Action, a contexts.Agent, turn contexts.Ending) (contexts.Applied, error) {
	request := rollout.ScoreRequest{Messages: []rollout.Message{rollout.User("Count.")}, Text: strings.Repeat("1", 10_000)}
	c := contexts.Compaction{Agent: a, Rollout: s}
	if _, err := c.Score(ctx, request); err != nil {
		return contexts.Applied{}, err
	}
	return m.AppendOnly.Apply(ctx, s, action, a, turn)
}

func TestTheScoresOfAManagerCountInTheBudget(t *testing.T) {
	one := search.Group{Size: 2}.Strategy()
	one.Passes[0].Gate.InFlight = 1
	one.Budget = search.Cost{PromptTokens: 9000}
	for rollouts, manager := range map[int]contexts.Manager{2: contexts.AppendOnly{}, 1: scoringManager{}} {
		c := sums()
		c.Search = one
		c.Agent.Context = manager
		tree := must(must(group.New(t.Context(), c)).Play(t.Context(), c.Agent.Env.Abilities().Task(1, 0)))
		require.Len(t, tree.Node(search.Root).Children(), rollouts)
	}
}

// countedEnv gives each rollout a workspace, and counts those that are open.
type countedEnv struct {
	env.Env
	open *atomic.Int64
}

type countedSpace struct{ open *atomic.Int64 }

func (w countedSpace) Fork() (rollout.Workspace, error) {
	w.open.Add(1)
	return w, nil
}

func (w countedSpace) Close() error {
	w.open.Add(-1)
	return nil
}

func (e countedEnv) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	start, err := e.Env.Reset(ctx, task)
	if err == nil {
		start.Session.Workspace, err = countedSpace{e.open}.Fork()
	}
	return start, err
}

func TestPlayClosesEveryWorkspace(t *testing.T) {
	// The first expansions make 12 requests, so the later failures come while the tree holds checkpoints.
	for _, failsAt := range []int64{0, 2, 11, 14} {
		var open, calls atomic.Int64
		c := sums()
		task := c.Agent.Env.Abilities().Task(1, 0)
		c.Agent.Env = countedEnv{c.Agent.Env, &open}
		c.Agent.Policy = scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
			if calls.Add(1) == failsAt {
				return nil, &policy.Error{Detail: "the server is gone"} // the engine does not repeat a failed request
			}
			return append(scripted.Encode(step), scripted.IMEnd), nil
		})
		c.Search = search.TreeGRPO{Trees: 3, Nodes: 2, Rounds: 1}
		_, err := must(group.New(t.Context(), c)).Play(t.Context(), task)
		require.Equal(t, failsAt > 0, err != nil, "request %d: %v", failsAt, err)
		require.Zero(t, open.Load(), "after a failure at request %d", failsAt)
	}
}

// unprobed has a version only after its probe, as the policy of a server does.
type unprobed struct {
	policy.Policy
	fault   error
	version rollout.PolicyVersion
}

func (p *unprobed) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Probe = func(context.Context) error {
		p.version = "probed"
		return p.fault
	}
	return can
}

func TestNewProbesThePolicyAndTheEnvironment(t *testing.T) {
	c := sums()
	model := &unprobed{Policy: c.Agent.Policy}
	c.Agent.Policy = model
	must(group.New(t.Context(), c))
	require.EqualValues(t, "probed", model.version)

	model.fault = errors.New("no server")
	_, err := group.New(t.Context(), c)
	require.ErrorIs(t, err, model.fault)

	c = sums()
	down := errors.New("no service")
	c.Agent.Env = changedEnv{c.Agent.Env, func(can *env.Abilities) { can.Probe = func(context.Context) error { return down } }}
	_, err = group.New(t.Context(), c)
	require.ErrorIs(t, err, down)
}

func TestATemperatureAloneTruncatesNothing(t *testing.T) {
	c := sums()
	c.Agent.Sampling = rollout.SamplingParams{Temperature: 1.5}
	tree := must(must(group.New(t.Context(), c)).Play(t.Context(), c.Agent.Env.Abilities().Task(1, 0)))
	got := tree.Node(1).State.Last().Sampling
	require.Equal(t, []float64{1.5, 1}, []float64{got.Temperature, got.TopP})
}
