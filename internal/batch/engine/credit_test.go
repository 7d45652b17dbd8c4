package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/batch/shaping"
	"focus/internal/turn/returns"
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

// A failed call in the middle of a rollout only changes the advantage of its own turn. The value
// of the checkpoint stays the same.
func TestFoldRulesAreCreditedTurnByTurn(t *testing.T) {
	malformed := func(t *rollout.Turn) { t.Status = rollout.ParseMalformed }
	tree := chainsOf(t, logOf(sent(1, nil), sent(1, malformed), sent(1, malformed), sent(1, answers(1))), logOf(sent(1, nil), sent(1, answers(0))))
	o := credit.DefaultOptions()
	o.Eps = 0
	rules := shaping.DefaultFoldRules()
	e := Estimator{Credit: CreditOf(credit.Estimator{Method: credit.DefaultFoldShape(), Options: o}.Estimate), Fold: &rules}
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
	e := Estimator{Credit: CreditOf(credit.Estimator{Method: credit.TreeRL{}, Options: o}.Estimate), Fold: nil}
	unscored := described(t, chainsOf(t, logOf(sent(1, end)), logOf(sent(1, end))), e)
	require.False(t, unscored.ZeroSpread)
	require.Empty(t, unscored.Nodes[1].LeftOut)
	same := described(t, chainsOf(t, logOf(sent(1, answers(1))), logOf(sent(1, answers(1)))), e)
	require.Equal(t, "zero-spread", same.Nodes[1].LeftOut)
}

// described returns the tree as the data set gets it.
func described(t *testing.T, tree *search.Tree, c Estimator) dataset.Tree {
	t.Helper()
	ask := func(agent string, n credit.Tree) (*credit.Credit, error) {
		return c.Credit(t.Context(), &CreditCall{Tree: tree}, agent, n)
	}
	out, err := newCreditor(Config{Estimator: c}).withAdvantages(&source{Source: &Source{}}, tree, nil, ask)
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
		require.Equal(t, c.want, returns.Shares{}.Outcome(s), c.stop)
	}
}
