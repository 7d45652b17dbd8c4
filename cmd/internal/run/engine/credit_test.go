package engine

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/run/shaping"
	"focus/dataset"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// sent returns a task turn whose prompt has this many tokens.
func sent(ids int, edit func(*rollout.Turn)) *rollout.Turn {
	t := rollout.NewTurn(rollout.NewTokens(make([]rollout.TokenID, ids)...), rollout.Completion{Tokens: []rollout.TokenID{1}})
	t.Transition = &rollout.Transition{Action: rollout.Text{}}
	if edit != nil {
		edit(t)
	}
	return t
}

func answers(outcome float64) func(*rollout.Turn) {
	return func(t *rollout.Turn) { t.Transition.Done, t.Transition.Outcome = true, &outcome }
}

func folds(issue string) func(*rollout.Turn) {
	return func(t *rollout.Turn) { t.Tag, t.Transition, t.Issue = rollout.TagFold, nil, issue }
}

// chainsOf returns a tree of independent rollouts.
func chainsOf(t *testing.T, states ...rollout.State) *search.Tree {
	t.Helper()
	s, err := search.New(search.NewTree("t", rollout.Task{ID: "t"}), search.Group{Size: len(states)}.Strategy(), search.Config{})
	require.NoError(t, err)
	for _, state := range states {
		x, ok := s.Next()
		require.True(t, ok)
		require.NoError(t, s.Apply(search.Result{Ticket: x.Ticket, Path: []search.Checkpoint{{State: state}}, Attempt: 1}))
	}
	return s.Tree()
}

func logOf(turns ...*rollout.Turn) rollout.State {
	return rollout.NewState(rollout.Task{ID: "t"}, nil, nil, nil).WithTurn(turns...)
}

func TestFoldRules(t *testing.T) {
	failed := func(class rollout.FailureClass) func(*rollout.Turn) {
		return func(t *rollout.Turn) { t.Transition.Failure = &rollout.Failure{Class: class, Cause: "x"} }
	}
	malformed := func(t *rollout.Turn) { t.Status = rollout.ParseMalformed }
	rules := shaping.FoldRules{FailedCall: -1, RejectedFold: -2, Unfolded: -4, UnfoldedTokens: 10, NeverFolded: -8}
	folded := func(turns ...*rollout.Turn) rollout.State { return logOf(turns...).Rewritten(nil) }
	later := func(t *rollout.Turn) { t.ContextVersion = 1; answers(1)(t) }
	for _, tc := range []struct {
		name  string
		state rollout.State
		want  []float64
	}{
		{"nothing happened", folded(sent(3, nil)), []float64{0}},
		{"a call that failed", folded(sent(3, failed(rollout.FailureVisible)), sent(3, failed(rollout.FailureTask))), []float64{-1, -1}},
		{"not the policy's fault", folded(sent(3, failed(rollout.FailureInfrastructure))), []float64{0}},
		{"malformed", folded(sent(3, malformed), sent(3, func(t *rollout.Turn) { t.Status = rollout.ParseTruncated })), []float64{-1, -1}},
		{"turns of a fold", folded(sent(30, folds("")), sent(30, folds("malformed")), sent(30, func(t *rollout.Turn) { folds("malformed")(t); malformed(t) })), []float64{0, -2, -3}},
		{"never folded", logOf(sent(3, nil), sent(3, folds("declined")), sent(3, answers(1))), []float64{-8, -2, -8}},
		{"a long context is left or kept", folded(sent(11, nil), sent(11, nil), sent(11, folds("")), sent(3, later)), []float64{-4, 0, 0, 0}},
		{"a long context at the end", folded(sent(10, nil), sent(11, later)), []float64{0, 0}},
		{"rewritten right after the edge", folded(sent(11, nil)), []float64{0}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tree := chainsOf(t, tc.state)
			turns, err := tree.Edge(1)
			require.NoError(t, err)
			require.Equal(t, tc.want, rules.Shape(tree.Node(1), turns, shaping.Folding(tree)[1]))
		})
	}
}

func TestFoldRulesJudgeWholeReplies(t *testing.T) {
	open := func(t *rollout.Turn) {
		t.Transition = &rollout.Transition{Action: rollout.TokenChunk{}, ByManager: true}
	}
	last := func(status rollout.ParseStatus) *rollout.Turn {
		return sent(12, func(t *rollout.Turn) { t.Begun, t.Status = 4, status })
	}
	shared := logOf(sent(3, nil), sent(8, open))
	s, err := search.New(search.NewTree("t", rollout.Task{ID: "t"}), search.SPOTree{Widths: []int{1, 2}}.Strategy(), search.Config{})
	require.NoError(t, err)
	for _, state := range []rollout.State{
		shared,
		shared.WithTurn(sent(11, open), last(rollout.ParseMalformed), sent(3, answers(1))),
		shared.WithTurn(last(rollout.ParseOK), sent(3, answers(1))),
	} {
		x, ok := s.Next()
		require.True(t, ok)
		require.NoError(t, s.Apply(search.Result{Ticket: x.Ticket, Path: []search.Checkpoint{{State: state, Branchable: !state.Done()}}, Attempt: 1}))
	}
	got, err := shaping.FoldRules{FailedCall: -1, Unfolded: -4, UnfoldedTokens: 10}.ShapeTree(s.Tree())
	require.NoError(t, err)
	require.Equal(t, [][]float64{{}, {0, -0.5}, {-1, -1, 0}, {0, 0}}, got)
}

func TestFoldRulesValidate(t *testing.T) {
	require.NoError(t, shaping.DefaultFoldRules().Validate())
	require.ErrorContains(t, shaping.FoldRules{NeverFolded: math.Inf(-1)}.Validate(), "never_folded: ")
	require.ErrorContains(t, shaping.FoldRules{UnfoldedTokens: -1}.Validate(), "unfolded_tokens: -1")
}

// A failed call in the middle of a rollout only changes the advantage of its own turn. The value
// of the checkpoint stays the same.
func TestFoldRulesAreCreditedTurnByTurn(t *testing.T) {
	malformed := func(t *rollout.Turn) { t.Status = rollout.ParseMalformed }
	tree := chainsOf(t, logOf(sent(1, nil), sent(1, malformed), sent(1, malformed), sent(1, answers(1))), logOf(sent(1, nil), sent(1, answers(0))))
	o := credit.DefaultOptions()
	o.Eps = 0
	rules := shaping.DefaultFoldRules()
	e := Config{Estimate: credit.Estimator{Method: credit.DefaultFoldShape(), Options: o}.Estimate, Fold: &rules}
	got := described(t, tree, e).Nodes
	const a = 0.7071067811865475
	require.InDeltaSlice(t, []float64{a, -a, -a, a}, got[1].Advantages, 1e-12)
	require.InDelta(t, 1, got[1].Weight, 0)
	require.InDelta(t, 1, *got[1].Value, 0)
	require.InDelta(t, 0.5, *got[0].Value, 0)
	unshaped := e
	unshaped.Fold = nil
	plain := described(t, tree, unshaped).Nodes
	require.InDeltaSlice(t, []float64{a, a, a, a}, plain[1].Advantages, 1e-12, "no rules, no shaping")
}

// Rollouts without a reward do not count as rollouts with the same reward.
func TestNoRewardsAreNotZeroSpread(t *testing.T) {
	o := credit.DefaultOptions()
	o.DropZeroSpread = true
	end := func(t *rollout.Turn) { t.Transition.Done = true }
	e := Config{Estimate: credit.Estimator{Method: credit.TreeRL{}, Options: o}.Estimate, Fold: nil}
	unscored := described(t, chainsOf(t, logOf(sent(1, end)), logOf(sent(1, end))), e)
	require.False(t, unscored.ZeroSpread)
	require.Empty(t, unscored.Nodes[1].LeftOut)
	same := described(t, chainsOf(t, logOf(sent(1, answers(1))), logOf(sent(1, answers(1)))), e)
	require.Equal(t, "zero-spread", same.Nodes[1].LeftOut)
}

// described returns the tree as the data set gets it.
func described(t *testing.T, tree *search.Tree, c Config) dataset.Tree {
	t.Helper()
	out, err := (&engine{filter: newFilter("", nil), Config: c}).describe(&source{Source: &Source{}}, tree, nil)
	require.NoError(t, err)
	return out
}

func TestStepsBeforeAnErrorAreNoReward(t *testing.T) {
	step := func(t *rollout.Turn) { t.Transition.Reward = new(0.5) }
	for _, c := range []struct {
		stop          rollout.StopReason
		outcome, want *float64
	}{
		{rollout.StopEnvDone, nil, nil},
		{rollout.StopEnvDone, new(0.0), new(0.0)},
		{rollout.StopTimeLimit, nil, new(0.0)},
	} {
		s := logOf(sent(3, step), sent(3, func(t *rollout.Turn) {
			t.Transition = &rollout.Transition{Done: true, Stop: c.stop, Outcome: c.outcome, Failure: &rollout.Failure{Class: rollout.FailureTask}}
		}))
		require.Equal(t, c.want, outcome(s), c.stop)
	}
}
