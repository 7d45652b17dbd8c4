package tally

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The package e2e/gradients compares the share and the cost with games whose truth is known.

func forked(rewards ...float64) Trunk {
	return Trunk{Rewards: rewards, Forked: true, Tokens: 40, BranchTokens: 80, BranchTurns: 8}
}

func twinsOfTrees(n int, trunks ...Trunk) (all Twins) {
	for range n {
		all.add(twinsOf(trunks, 4))
	}
	return all
}

// Each game has a fair coin before the fork, and another after it.
func TestAllTreesOfAGameGiveItsTrueShare(t *testing.T) {
	for name, c := range map[string]struct {
		trunk func(first, left, right float64) Trunk
		want  float64
	}{
		"the first coin decides":  {func(first, _, _ float64) Trunk { return forked(first, first) }, 0},
		"the second coin decides": {func(_, left, right float64) Trunk { return forked(left, right) }, 1},
		// The variances are 1/4 and 4/4.
		"the second pays twice": {func(first, left, right float64) Trunk { return forked(first+2*left, first+2*right) }, 0.8},
		// The reward has the variance 3/16. Half of the rollouts have 1/4 left.
		"both must be right": {func(first, left, right float64) Trunk { return forked(first*left, first*right) }, 2.0 / 3},
		"a wrong first coin ends the game": {func(first, left, right float64) Trunk {
			if first == 0 {
				return Trunk{Rewards: []float64{0}, Tokens: 40}
			}
			return forked(left, right)
		}, 2.0 / 3},
	} {
		var trunks []Trunk
		for coins := range 8 {
			trunks = append(trunks, c.trunk(float64(coins&1), float64(coins>>1&1), float64(coins>>2)))
		}
		var all, withFailures Twins
		for tree := range 8 * 8 * 8 {
			a := trunks[tree%8]
			b := trunks[tree/8%8]
			last := trunks[tree/64]
			all.add(twinsOf([]Trunk{a, b, last}, 4))
			last.Rewards = last.Rewards[:1]
			withFailures.add(twinsOf([]Trunk{a, b, last}, 4))
		}
		assert.InDelta(t, c.want, all.Verdict().Share, 1e-9, name)
		assert.InDelta(t, c.want, withFailures.Verdict().Share, 1e-9, "%s, and a twin fails", name)
	}
}

func TestFewTwinsGiveNoVerdict(t *testing.T) {
	all := twinsOfTrees(99, forked(0, 1), forked(1, 1))
	all.add(twinsOfTrees(1000, forked(0.1, 0.1), forked(0.1, 0.1), forked(0.1, 0.1)))
	all.add(twinsOfTrees(1000, forked(0, 1), forked()))
	require.Nil(t, all.Verdict(), "equal rewards tell nothing, and neither does a single trunk")
	all.add(twinsOfTrees(1, forked(0, 1), forked(1, 1)))
	require.NotNil(t, all.Verdict())
}

func TestTheVerdictSurvivesAResume(t *testing.T) {
	before := Tally{Twins: twinsOfTrees(100, forked(0, 1), forked(1, 1), forked(0, 0))}
	text, err := json.Marshal(before)
	require.NoError(t, err)
	var stored Tally
	require.NoError(t, json.Unmarshal(text, &stored))
	require.Equal(t, before.Twins, TotalsFrom(stored).Tally().Twins)

	// Two rollouts of different trunks differ in 8 of 12 cases, and twins in 1 of 3.
	var read struct{ Twins struct{ Verdict Verdict } }
	require.NoError(t, json.Unmarshal(text, &read))
	require.InDelta(t, 0.5, read.Twins.Verdict.Share, 1e-9)
	require.Equal(t, "50 % of the rewards' variance arises after the fork, so pairs needs about 1.02 times the tokens of groups of 8. "+
		"Use groups with `credit: rloo`", read.Twins.Verdict.Text, "three roots give a poor baseline")
}

// The figures are the column "wording" of docs/reference/gradients.md, with their intervals.
func TestTheCostIsTheOneThatWasMeasured(t *testing.T) {
	for name, c := range map[string]struct{ tokensAfter, varianceAfter, want, margin float64 }{
		"share of right turns": {0.5, 0.5, 0.88, 0.02},
		"first two turns":      {0.5, 0, 0.90, 0.03},
		"last two turns":       {0.5, 1, 0.84, 0.02},
		"4 of 16 steps":        {0.75, 0.75, 0.89, 0.03},
		"1 of 8 steps":         {0.875, 0.875, 1.01, 0.04},
		"7 of 8 steps":         {0.125, 0.125, 1.05, 0.04},
		"no fork":              {0, 0, 1.10, 0.04},
	} {
		f := fork{roots: 5, tokensAfter: c.tokensAfter, varianceAfter: c.varianceAfter}
		assert.InDelta(t, c.want, f.cost(), c.margin, name)
	}
}

func TestAdvice(t *testing.T) {
	for name, c := range map[string]struct {
		fork
		want string
	}{
		"in the middle":         {fork{5, 4, 4, 0.5, 0.5}, "Keep search.steps"},
		"too early":             {fork{5, 1, 7, 0.875, 0.875}, "Try search.steps: 3, for about 0.87"},
		"too late":              {fork{5, 7, 1, 0.125, 0.125}, "Try search.steps: 3, for about 0.87"},
		"decided early":         {fork{5, 4, 4, 0.5, 0}, "Try search.steps: 2, for about 0.82"},
		"decided late":          {fork{5, 4, 4, 0.5, 1}, "A higher search.steps saves more, as long as this share stays high"},
		"the last turn decides": {fork{5, 7, 1, 0.125, 1}, "Keep search.steps"},
		"one long turn decides": {fork{5, 1, 1, 0.1, 0}, "Use groups with `credit: rloo`"},
		"two roots":             {fork{2, 4, 4, 0.5, 0.5}, "Use groups with `credit: rloo`"},
	} {
		assert.Equal(t, c.want, c.advice(), name)
	}
}
