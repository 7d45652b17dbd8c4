package gradients

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
)

// rewardVariance returns the variance of the game's reward, and the mean variance that is left after some moves.
func (g game) rewardVariance(moves int) (all, after float64) {
	var moment func(s *state, power float64) float64
	moment = func(s *state, power float64) float64 {
		if s.reward != nil {
			return math.Pow(*s.reward, power)
		}
		return s.chance*moment(s.yes, power) + (1-s.chance)*moment(s.no, power)
	}
	var left func(s *state, moves int) float64
	left = func(s *state, moves int) float64 {
		if s.over || moves == 0 {
			return moment(s, 2) - math.Pow(moment(s, 1), 2)
		}
		return s.chance*left(s.yes, moves-1) + (1-s.chance)*left(s.no, moves-1)
	}
	return left(g.start, 0), left(g.start, moves)
}

// suddenDeath ends with its first wrong move.
func suddenDeath(turns int) game {
	s := end(1)
	for turn := turns; turn > 0; turn-- {
		s = choose(fmt.Sprint("turn ", turn), 0.8, s, end(0))
	}
	return game{name: "sudden death", start: s}
}

func TestPairsFindsTheShareOfTheVarianceAfterItsFork(t *testing.T) {
	for _, c := range []struct {
		game   game
		steps  int
		advice string
	}{
		{partialCredit(4, 1, 4), 2, "Keep search.steps"},
		{partialCredit(4, 1, 1), 3, "Try search.steps: "},
		{partialCredit(4, 4, 4), 2, "A higher search.steps"},
		{allRight(4), 2, "Keep search.steps"},
		{suddenDeath(4), 2, "Keep search.steps"},
	} {
		t.Run(c.game.name, func(t *testing.T) {
			t.Parallel()
			sum, _ := pairs(5, c.steps).run(t, c.game, tasks{count: 300, seed: 1, dice: seeded{}})
			got := sum.Twins.Verdict()
			require.NotNil(t, got)
			all, after := c.game.rewardVariance(c.steps)
			// The standard error of 300 trees is about 0.03. The package tally plays every tree, and needs no margin.
			assert.InDelta(t, after/all, got.Share, 0.09)
			assert.Contains(t, got.Text, c.advice)
		})
	}
}

func TestPairsSaysOnlyWhatItKnows(t *testing.T) {
	g := partialCredit(2, 1, 2)
	sum, _ := pairs(5, 1).run(t, g, tasks{count: 30, dice: seeded{}})
	assert.Nil(t, sum.Twins.Verdict(), "150 pairs are too few")

	sum, _ = pairs(5, 1).with("credit: td").run(t, g, tasks{count: 50, dice: seeded{}})
	require.NotNil(t, sum.Twins.Verdict())
	assert.Regexp(t, `^\d+ % of the rewards' variance arises after the fork$`, sum.Twins.Verdict().Text, "the cost is that of `credit: pairs`")

	sum, _ = twoLevels().run(t, g, tasks{count: 2, dice: seeded{}})
	assert.Zero(t, sum.Twins, "another search")
}

// costlyCheck offers a check that raises the chance of a success from 80 % to 90 %.
func costlyCheck(penalty float64) game {
	checked := choose("checked", 0.9, end(1-penalty), end(-penalty))
	return game{name: "a costly check", start: choose("check", 0.5, checked, choose("quick", 0.8, end(1), end(0)))}
}

func TestGRPOWarnsOfASmallPenalty(t *testing.T) {
	for name, c := range map[string]struct {
		keys    string
		penalty float64
		warns   bool
	}{
		"grpo":                         {grpo, 0.01, true},
		"broadcast":                    {"credit: broadcast", 0.01, true},
		"the default":                  {"", 0.01, false},
		"no penalty":                   {grpo, 0, false},
		"a rounding error":             {grpo, 1e-15, false},
		"eps outweighs the difference": {"credit: {kind: grpo, eps: 0.1}", 0.01, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := costlyCheck(c.penalty)
			updates, warnings := group(8).with(c.keys).sample(t, g, 120, 1)
			got := average(g, updates)
			got.warnings = warnings
			assert.Equal(t, c.warns, got.warns(notice.PenaltyMagnified), warnings)
			if c.warns {
				assert.Negative(t, got.rows["check"]*got.truth["check"], "the warning is true")
			}
			if c.keys == "" {
				assert.Positive(t, got.rows["check"]*got.truth["check"], "the better move becomes more likely")
			}
		})
	}
}
