package convert

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// ending says how a branch goes on from its fork.
type ending func(fork rollout.State) (rollout.State, *rollout.Failure)

func scores(outcome *float64) ending {
	return func(fork rollout.State) (rollout.State, *rollout.Failure) {
		last := sent(3, answer)
		last.Transition.Outcome = outcome
		return fork.WithTurn(last), nil
	}
}

func fails(cause string) ending {
	return func(fork rollout.State) (rollout.State, *rollout.Failure) {
		f := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: cause}
		return fork.Ended(rollout.StopFailed, f), f
	}
}

// twoForks returns a tree in which each of two first turns forks into two of the endings. Its leaves are the nodes 3 to 6.
func twoForks(t *testing.T, endings [4]ending) *search.Tree {
	t.Helper()
	s, err := search.New(search.NewTree("t", rollout.Task{ID: "t"}), search.SPOTree{Widths: []int{2, 2}}.Strategy(), search.Config{})
	require.NoError(t, err)
	for i := range 6 {
		x, ok := s.Next()
		require.True(t, ok)
		r := search.Result{Ticket: x.Ticket, Attempt: 1, Path: []search.Checkpoint{{State: logOf(sent(3)), Branchable: true}}}
		if i >= 2 {
			end, failure := endings[i-2](s.Tree().Node(x.From).State)
			r.Path = []search.Checkpoint{{State: end}}
			r.Failure = failure
		}
		require.NoError(t, s.Apply(r))
	}
	return s.Tree()
}

// Four rollouts are planned, so each weighs 1. If the twin of a lost branch got its share, a rollout that reaches a
// fork would count more than one that ends before it.
func TestOnlyABranchThatNeverBeganGivesItsWeightAway(t *testing.T) {
	for name, c := range map[string]struct {
		second ending
		want   []float64
	}{
		"it has a reward":             {scores(new(0.0)), []float64{1, 1, 1, 1}},
		"it has no reward":            {scores(nil), []float64{1, 0, 1, 1}},
		"it has failed":               {fails("environment"), []float64{1, 0, 1, 1}},
		"it could not reach its fork": {fails(blame.CauseReplayDiffers), []float64{2, 0, 1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			e := credit.Estimator{Method: credit.TD{Form: credit.TDLOO}, Options: credit.DefaultOptions()}
			e.Options.Weighting = credit.ChildMean
			estimate := func(_ string, numbers credit.Tree) (*credit.Credit, error) { return e.Estimate(numbers) }
			tree := twoForks(t, [4]ending{scores(new(1.0)), c.second, scores(new(1.0)), scores(new(0.0))})

			out, err := Converter{Estimate: estimate, Planned: 4}.Convert(tree)
			require.NoError(t, err)
			var got []float64
			for _, leaf := range out.Nodes[3:] {
				got = append(got, leaf.Weight)
			}
			assert.InDeltaSlice(t, c.want, got, 1e-12)
		})
	}
}
