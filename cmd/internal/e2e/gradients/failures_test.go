package gradients

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/job"
	"focus/search/credit"
)

// grader names the last move of a game withFailures. The dice decide it, but it is no choice of the policy.
const grader = "grader"

// withFailures lets 8 % of the rollouts end without a score, whatever they have done.
func withFailures(g game) game {
	for _, s := range g.states() {
		if s.over {
			scored := end(*s.reward)
			*s = *choose(grader, 0.92, scored, unscored())
		}
	}
	g.name += " with failures"
	return g
}

// In costlyDetour, only a rollout that takes the detour has a fourth turn, if the grader has the last one.
func costlyDetour() game {
	return game{name: "costly detour", start: afterStart(choose("detour", 0.5, wait(1, end(0.999)), end(1)))}
}

func mishaps(t *testing.T) []method {
	detour := func() game { return withFailures(costlyDetour()) }
	return []method{
		{name: "`chance`, as in `roulette`", trials: []trial{roulette(t, 2, wrongGuess()), roulette(t, 2, lostInFolds())}},
		{name: "a grader that fails at random", trials: slices.Concat(
			group(3).with(rloo).on(detour()),
			pairs(2, 3).on(detour(), withFailures(lottery(0.199))),
			searching(4, "{kind: spo-tree, widths: [2, 2], segment: 3}").on(detour()),
			searching(2, "{kind: vineppo, chains: 2, probes: 1, steps: 1}").on(withFailures(lottery(0.201))),
			oneShape(t, 3, 2, 2).on(detour()),
			[]trial{roulette(t, 2, withFailures(honestLoss()))},
		)},
	}
}

func TestTheOracleFindsATwinThatInheritsTheWeightOfAFailedOne(t *testing.T) {
	t.Parallel()
	s := pairs(2, 3).with("credit: planted")
	s.planted = job.EstimatorOf(td(credit.TDLOO), nil)
	s.planted.Estimate = twinInherits
	got := s.enumerate(t, withFailures(costlyDetour()))
	assert.Equal(t, reverses.String(), got.verdict().String(), got.String())
}

// twinInherits has the weights of release 0.7.0.
func twinInherits(tree credit.Tree) (*credit.Credit, error) {
	tree.Nodes = slices.Clone(tree.Nodes)
	for i := range tree.Nodes {
		tree.Nodes[i].Failed = false
	}
	return td(credit.TDLOO).Estimate(tree)
}
