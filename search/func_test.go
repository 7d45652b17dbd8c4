package search

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/rollout"
)

// threeTurns ends each rollout with its third turn. Those of an odd ticket are solved.
func threeTurns(x Expansion, depth int) step {
	if depth == 2 {
		return ends(float64(x.Ticket%2), -3)
	}
	return goesOn(float32(-1 - depth))
}

// funcPlay drives a search of one Func. It applies the results of a round from the last to the first.
type funcPlay struct {
	*Search
	run    *FuncRun
	script func(Expansion, int) step
	can    Abilities
}

// newFuncPlay fails the test if a goroutine is left at its end.
func newFuncPlay(t *testing.T, f Func) *funcPlay {
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) })
	s, err := New(NewTree("tree", rollout.Task{ID: "t"}), f.Strategy(), Config{})
	require.NoError(t, err)
	return &funcPlay{Search: s, run: s.Waiting().(*FuncRun), script: threeTurns}
}

func (p *funcPlay) grow(ctx context.Context) error {
	for !p.Done() {
		if err := p.Plan(ctx, p.can); err != nil {
			return err
		}
		var round []Expansion
		for x, ok := p.Next(); ok; x, ok = p.Next() {
			round = append(round, x)
		}
		for _, x := range slices.Backward(round) {
			if err := p.Apply(follow(p.Tree().Node(x.From), x, p.script)); err != nil {
				return err
			}
		}
	}
	return nil
}

// body is a Run that needs no context.
type body func(t *FuncTree) error

func (b body) run(_ context.Context, t *FuncTree) error { return b(t) }

// expand returns the paths, or none if the search has ended.
func expand(t *FuncTree, forks ...Fork) []Path {
	paths, _ := t.Expand(forks...)
	return paths
}

func idsOf(paths []Path) (all [][]NodeID) {
	for _, p := range paths {
		var ids []NodeID
		for _, n := range p {
			ids = append(ids, n.ID)
		}
		all = append(all, ids)
	}
	return all
}

func TestAFuncGetsItsPathsInTheOrderOfItsForks(t *testing.T) {
	p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
		first := expand(tree, Fork{From: tree.Root.Times(1)}, Fork{From: tree.Root.Times(2), Steps: 1})
		assert.Equal(t, [][]NodeID{{1, 2, 3}, {4}, {5}}, idsOf(first))
		assert.Same(t, first[0][1], first[0].End().Parent)
		assert.Equal(t, []float32{-2}, first[0][1].Logprobs())

		finished := first[0].End()
		second := expand(tree, Fork{From: []*FuncNode{first[1][0], finished}, Probe: true}, Fork{From: first[2], Apart: true})
		assert.Equal(t, [][]NodeID{{6}, {3}, {7, 8}}, idsOf(second))
		tree.Answer = finished
		return nil
	}).run})
	require.NoError(t, p.grow(t.Context()))
	assert.Equal(t, Pick{From: 4, Probe: true}, p.Tree().Node(6).Expansion.Pick)
	assert.Equal(t, Pick{From: 5, Keep: true, Apart: true}, p.Tree().Node(7).Expansion.Pick)
	assert.Equal(t, NodeID(3), p.run.Answer())
	assert.True(t, p.run.Returned())
	assert.False(t, p.run.ReadOutcomes())
}

func TestAFailedRolloutHasNoReward(t *testing.T) {
	p := newFuncPlay(t, Func{ReadsRewards: true, Run: body(func(tree *FuncTree) error {
		var seen []string
		for _, path := range expand(tree, Fork{From: tree.Root.Times(3)}, Fork{From: tree.Root.Times(1), Steps: 1}) {
			reward, ok := path.End().Reward()
			seen = append(seen, fmt.Sprint(reward, ok, path.End().Done(), path.End().Failed()))
		}
		assert.Equal(t, []string{"0 true true false", "1 true true false", "0 false true true", "0 false false false"}, seen)
		return nil
	}).run})
	p.script = func(x Expansion, depth int) step {
		s := threeTurns(x, depth)
		s.down = x.Ticket == 2
		return s
	}
	require.NoError(t, p.grow(t.Context()))
	assert.True(t, p.run.ReadOutcomes())
}

func TestHindsightNeedsAnOutcomeAndAComparedBranch(t *testing.T) {
	for name, c := range map[string]struct {
		first, second Fork
		blind, atRoot bool
		want          bool
	}{
		"a fork after a reward":      {want: true},
		"no reward was read":         {blind: true},
		"the root":                   {atRoot: true},
		"apart":                      {second: Fork{Apart: true}},
		"a probe":                    {second: Fork{Probe: true}},
		"a hint":                     {second: Fork{Begin: "x"}},
		"the seen branch was apart":  {first: Fork{Apart: true}},
		"the seen branch was hinted": {first: Fork{Begin: "x"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newFuncPlay(t, Func{ReadsRewards: true, Run: body(func(tree *FuncTree) error {
				c.first.From = expand(tree, Fork{From: tree.Root.Times(1), Steps: 1})[0]
				end := expand(tree, c.first)[0].End()
				if !c.blind {
					end.Reward()
				}
				c.second.From = c.first.From
				if c.atRoot {
					c.second.From = tree.Root.Times(1)
				}
				_, err := tree.Expand(c.second)
				return err
			}).run})
			require.NoError(t, p.grow(t.Context()))
			assert.Equal(t, c.want, p.run.Hindsight())
		})
	}
}

func TestOnlyTheFirstEdgeOfABranchHasItsHint(t *testing.T) {
	p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
		one := tree.Root.Times(1)
		_, err := tree.Expand(Fork{From: one, Say: []rollout.Message{rollout.User("a")}}, Fork{From: one}, Fork{From: one, Begin: "a"})
		return err
	}).run})
	require.NoError(t, p.grow(t.Context()))
	tree := p.Tree()
	assert.Equal(t, &rollout.Hint{Say: []rollout.Message{rollout.User("a")}}, tree.Node(1).Hint())
	assert.Nil(t, tree.Node(2).Hint())
	assert.Nil(t, tree.Node(4).Hint())
	assert.Equal(t, &rollout.Hint{Begin: "a"}, tree.Node(7).Hint())
	assert.Equal(t, `hinted: say "a"`, tree.Node(1).Expansion.Note)
}

func TestOnlyBeginGoesOnWithAnOpenReply(t *testing.T) {
	tree := NewTree("tree", rollout.Task{})
	segment := &rollout.Turn{Tag: rollout.TagTask, Transition: &rollout.Transition{Action: rollout.TokenChunk{}}}
	open := []NodeID{tree.add(Node{State: rollout.State{}.WithTurn(segment), Branchable: true}).ID}
	rounds := NewRounds(&View{tree: tree})
	require.ErrorContains(t, rounds.Add(open, Pick{Hint: &rollout.Hint{Say: []rollout.Message{rollout.User("a")}}}), "open reply")
	require.NoError(t, rounds.Add(open, Pick{Hint: &rollout.Hint{Begin: "a"}}))
	assert.Equal(t, 1, rounds.Begin(0))
}

func TestAMisuseFailsTheSearchEvenIfItIsIgnored(t *testing.T) {
	var stranger *FuncNode
	other := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
		stranger = expand(tree, Fork{From: tree.Root.Times(1)})[0][0]
		return nil
	}).run})
	require.NoError(t, other.grow(t.Context()))

	for want, misuse := range map[string]func(*FuncTree, Path){
		"Func.ReadsRewards": func(_ *FuncTree, p Path) { p.End().Reward() },
		"Func.ReadsValues":  func(_ *FuncTree, p Path) { p.End().Value() },
		"Abilities.Text":    func(_ *FuncTree, p Path) { p.End().Text() },
		"steps is -1":       func(t *FuncTree, p Path) { expand(t, Fork{From: p, Steps: -1}) },
		"neither `steps`":   func(t *FuncTree, p Path) { expand(t, Fork{From: p, Probe: true, Apart: true}) },
		"role 'assistant'":  func(t *FuncTree, p Path) { expand(t, Fork{From: p, Say: []rollout.Message{rollout.Assistant("4")}}) },
		"only a role": func(t *FuncTree, p Path) {
			expand(t, Fork{From: p, Say: []rollout.Message{{Role: rollout.RoleUser, Name: "x"}}})
		},
		"Expand got a node of": func(t *FuncTree, _ Path) { expand(t, Fork{From: stranger.Times(1)}) },
		"Answer is a node of":  func(t *FuncTree, _ Path) { t.Answer = stranger },
		"node 1 was released": func(t *FuncTree, p Path) {
			t.Release(p...)
			expand(t, Fork{From: p})
		},
	} {
		t.Run(want, func(t *testing.T) {
			p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
				misuse(tree, expand(tree, Fork{From: tree.Root.Times(1)})[0])
				return nil
			}).run})
			require.ErrorContains(t, p.grow(t.Context()), want)
			require.ErrorContains(t, p.grow(t.Context()), want, "a second try")
			assert.Equal(t, 4, p.Tree().Len())
		})
	}
}

func TestAFuncThatCannotWorkFails(t *testing.T) {
	for want, run := range map[string]body{
		"played nothing": func(*FuncTree) error { return nil },
		"its own error":  func(*FuncTree) error { return errors.New("its own error") },
		"panicked: oh":   func(*FuncTree) error { panic("oh") },
		"a nil node":     func(t *FuncTree) error { return second(t.Expand(Fork{From: t.Root.Parent.Times(1)})) },
		"after the first Expand": func(t *FuncTree) error {
			t.Root.Messages()
			return nil
		},
		"nothing to do": func(t *FuncTree) error {
			for from := t.Root; ; {
				from = expand(t, Fork{From: from.Times(1)})[0].End()
			}
		},
	} {
		t.Run(want, func(t *testing.T) {
			require.ErrorContains(t, newFuncPlay(t, Func{Run: run.run}).grow(t.Context()), want)
		})
	}
}

func second[T any](_ T, err error) error { return err }

func TestASpentBudgetEndsAFunc(t *testing.T) {
	for name, c := range map[string]struct {
		budget                  Cost
		steps, maxTurns, wanted int
	}{
		"leaves":                  {budget: Cost{Leaves: 5}, wanted: 5},
		"the default":             {wanted: 256},
		"tool calls alone":        {budget: Cost{ToolCalls: 9}, wanted: 256},
		"steps that make no leaf": {budget: Cost{Leaves: 5}, steps: 1, maxTurns: 3, wanted: 15},
	} {
		t.Run(name, func(t *testing.T) {
			var last error
			p := newFuncPlay(t, Func{Budget: c.budget, Run: body(func(tree *FuncTree) error {
				for { // it ignores the error
					_, last = tree.Expand(Fork{From: tree.Root.Times(2), Steps: c.steps})
				}
			}).run})
			p.can.MaxTurns = c.maxTurns
			require.NoError(t, p.grow(t.Context()))
			assert.ErrorIs(t, last, ErrEnded)
			assert.Len(t, p.Tree().Node(Root).Children(), c.wanted)
			assert.False(t, p.run.Returned())
		})
	}
}

// Without a limit of steps, the agent names only a usual number of turns.
func TestABudgetOfLeavesPaysForPathsThatAreLongerThanExpected(t *testing.T) {
	const length, leaves = 40, 2
	p := newFuncPlay(t, Func{Budget: Cost{Leaves: leaves}, Run: body(func(tree *FuncTree) error {
		for range leaves {
			at := tree.Root
			for range length {
				paths, err := tree.Expand(Fork{From: at.Times(1), Steps: 1})
				if err != nil {
					return err
				}
				at = paths[0][0]
			}
		}
		return nil
	}).run})
	p.can.MaxTurns = 17
	p.script = func(_ Expansion, depth int) step {
		if depth == length-1 {
			return ends(1, -1)
		}
		return goesOn(-1)
	}
	require.NoError(t, p.grow(t.Context()))
	assert.Equal(t, 1+leaves*length, p.Tree().Len())
}

func TestCloseEndsAFuncThatWaits(t *testing.T) {
	var got error
	p := newFuncPlay(t, Func{Run: func(ctx context.Context, tree *FuncTree) error {
		_, err := tree.Expand(Fork{From: tree.Root.Times(1)})
		got = errors.Join(err, ctx.Err())
		return nil
	}})
	require.NoError(t, p.Plan(t.Context(), Abilities{}))
	p.Close()
	p.Close()
	assert.ErrorIs(t, got, ErrEnded)
	assert.ErrorIs(t, got, context.Canceled)
}

func TestTheContextOfAFuncEndsOnlyWithThePlanThatRunsIt(t *testing.T) {
	first, endFirst := context.WithCancel(t.Context())
	later, endLater := context.WithCancel(t.Context())
	p := newFuncPlay(t, Func{Run: func(ctx context.Context, tree *FuncTree) error {
		expand(tree, Fork{From: tree.Root.Times(1)})
		assert.NoError(t, ctx.Err())
		endLater()
		<-ctx.Done()
		return nil // half a search must not pass for a whole one
	}})
	require.NoError(t, p.Plan(first, Abilities{}))
	endFirst()
	require.ErrorIs(t, p.grow(later), context.Canceled)
	assert.False(t, p.Done())
}

func TestAFuncThatHasFailedRunsAgainWithTheSameAnswers(t *testing.T) {
	errDown := errors.New("a service is down")
	for name, c := range map[string]struct {
		again    func(*FuncTree) []Path
		diverges bool
	}{
		"the same call": {again: func(t *FuncTree) []Path { return expand(t, Fork{From: t.Root.Times(2), Steps: 1}) }},
		"another call":  {again: func(t *FuncTree) []Path { return expand(t, Fork{From: t.Root.Times(2)}) }, diverges: true},
		"no call":       {again: func(*FuncTree) []Path { return nil }, diverges: true},
	} {
		t.Run(name, func(t *testing.T) {
			var draws []uint64
			p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
				draws = append(draws, tree.Rand.Uint64())
				if len(draws) == 1 {
					expand(tree, Fork{From: tree.Root.Times(2), Steps: 1})
					return errDown
				}
				for _, path := range c.again(tree) {
					expand(tree, Fork{From: path})
				}
				return nil
			}).run})
			require.ErrorIs(t, p.grow(t.Context()), errDown)
			err := p.grow(t.Context())
			assert.Equal(t, draws[0], draws[1])
			require.Equal(t, c.diverges, p.run.Diverged())
			require.Equal(t, c.diverges, err != nil)
			if !c.diverges {
				assert.Equal(t, []NodeID{1, 2}, p.Tree().Node(Root).Children())
				assert.Equal(t, 7, p.Tree().Len())
			}
		})
	}
}

func TestReleaseKeepsTheRootAndFinishedRollouts(t *testing.T) {
	p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
		path := expand(tree, Fork{From: tree.Root.Times(1)})[0]
		tree.Release(tree.Root, path[1], path[1], path[2])
		return nil
	}).run})
	require.NoError(t, p.grow(t.Context()))
	assert.Equal(t, []*Node{p.Tree().Node(2)}, p.run.LeftBehind())
}

func TestAFuncRefusesWhatWouldMixUpItsRounds(t *testing.T) {
	require.ErrorContains(t, Func{}.Validate(), "Run is missing")
	for want, change := range map[string]func(*Strategy){
		"tickets":    func(s *Strategy) { s.Order = Arrival },
		"Gate.Width": func(s *Strategy) { s.Passes[0].Gate.Width = 2 },
		"only pass":  func(s *Strategy) { s.Passes = append(s.Passes, Pass{Allocator: Roots{}}) },
	} {
		s := Func{Run: body(nil).run}.Strategy()
		require.NoError(t, s.Validate())
		change(&s)
		require.ErrorContains(t, s.Validate(), want)
	}
}

func TestAFuncMayCallItsTreeFromAnotherGoroutine(t *testing.T) {
	p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
		var wg sync.WaitGroup
		for range 2 {
			wg.Go(func() { expand(tree, Fork{From: tree.Root.Times(1)}) })
			wg.Wait()
		}
		return nil
	}).run})
	require.NoError(t, p.grow(t.Context()))
	assert.Len(t, p.Tree().Node(Root).Children(), 2)
}

func TestOverlappingCallsOfATreeAreRefused(t *testing.T) {
	for want, meanwhile := range map[string]func(*FuncTree, *sync.WaitGroup){
		"Expand was called while another goroutine": func(tree *FuncTree, first *sync.WaitGroup) {
			_, _ = tree.Expand(Fork{From: tree.Root.Times(1)})
			first.Wait()
			var late sync.WaitGroup
			late.Go(func() { _, _ = tree.Expand(Fork{From: tree.Root.Times(1)}) }) // this must not panic
			late.Wait()
		},
		"has returned while another goroutine": func(*FuncTree, *sync.WaitGroup) {},
	} {
		t.Run(want, func(t *testing.T) {
			isWaiting := make(chan struct{})
			p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
				var first sync.WaitGroup
				first.Go(func() { _, _ = tree.Expand(Fork{From: tree.Root.Times(1)}) })
				<-isWaiting
				meanwhile(tree, &first)
				return nil
			}).run})
			require.NoError(t, p.Plan(t.Context(), Abilities{}))
			close(isWaiting)
			for p.run.refused() == nil {
				runtime.Gosched()
			}
			require.ErrorContains(t, p.grow(t.Context()), want)
		})
	}
}
