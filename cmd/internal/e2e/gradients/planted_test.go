package gradients

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/job"
	"focus/search/credit"
)

func TestTheOracleFindsPlantedErrors(t *testing.T) {
	for _, c := range []struct {
		name     string
		estimate func(credit.Tree) (*credit.Credit, error)
		game     game
		want     verdict
	}{
		{"no error", td(credit.TDLOO).Estimate, badDetour(), unbiased},
		{"the root weighs as many as its rollouts", rootCountsRollouts, badDetour(), reverses},
		{"an edge is part of its own baseline", td(credit.TDPlain).Estimate, badDetour(), reweighs},
		{"a shared turn weighs as much as one branch", equalWeights, earlyEnd(), reweighs},
		{"a truncated rollout loses its reward", dropTruncated, stepLimit(), reverses},
		{"each turn costs a thousandth of a reward", chargeTurns, uselessDetour(), drifts},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := twoLevels().with("credit: planted")
			s.planted = job.EstimatorOf(td(credit.TDLOO), nil)
			s.planted.Estimate = c.estimate
			got := s.enumerate(t, c.game)
			assert.Equal(t, c.want.String(), got.verdict().String(), got.String())
		})
	}
}

func td(form credit.TDForm) credit.Estimator {
	return credit.Estimator{Method: credit.TD{Form: form}, Options: credit.DefaultOptions()}
}

// rootCountsRollouts has the weights of release 0.6.0.
func rootCountsRollouts(tree credit.Tree) (*credit.Credit, error) {
	tree.Planned = 0
	return td(credit.TDLOO).Estimate(tree)
}

func equalWeights(tree credit.Tree) (*credit.Credit, error) {
	c, err := td(credit.TDLOO).Estimate(tree)
	if err != nil {
		return nil, err
	}
	for i := range c.Nodes {
		c.Nodes[i].Omega = 1 / float64(tree.Planned)
	}
	return c, nil
}

func dropTruncated(tree credit.Tree) (*credit.Credit, error) {
	e := td(credit.TDLOO)
	e.Options.Overlong = credit.OverlongMask
	return e.Estimate(tree)
}

func chargeTurns(tree credit.Tree) (*credit.Credit, error) {
	tree.Nodes = slices.Clone(tree.Nodes)
	for i, n := range tree.Nodes {
		tree.Nodes[i].EdgeReward -= 0.001 * float64(n.Turns)
	}
	return td(credit.TDLOO).Estimate(tree)
}
