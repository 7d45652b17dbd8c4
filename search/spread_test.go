package search

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpreadDecidesTheNumberOfRollouts(t *testing.T) {
	group, tree := Group{Size: 6}.Strategy(), TreeRL{Chains: 2, Places: 1, Rounds: 1, Branches: 1, Score: MaxSurprise{}}.Strategy()
	limited := group
	limited.Budget.Leaves = 7
	stopped := SpreadResult{Stopped: true}
	inVain := SpreadResult{Extended: true}
	found := SpreadResult{Extended: true, Found: true}
	for _, c := range []struct {
		name  string
		on    Strategy
		rules Spread
		// returns has a digit for each rollout that must be played, or x for one that fails.
		returns string
		want    SpreadResult
	}{
		{"pilot without spread", group, Spread{Pilot: 3}, "000", stopped},
		{"pilot with spread", group, Spread{Pilot: 3}, "001000", SpreadResult{}},
		{"failure is no spread", group, Spread{Pilot: 3}, "1x1", stopped},
		{"one return is too few", group, Spread{Pilot: 3}, "xx1111", SpreadResult{}},
		{"hard to the limit", group, Spread{UntilSpread: 14}, "00000000000000", inVain},
		{"step is finished", group, Spread{UntilSpread: 30}, "000000100000", found},
		{"solved", group, Spread{UntilSpread: 30}, "111111", SpreadResult{}},
		{"not solved enough", group, Spread{UntilSpread: 7, SolvedAbove: new(1.0)}, "1111111", inVain},
		{"only failures", group, Spread{UntilSpread: 30}, "xxxxxx", SpreadResult{}},
		{"both, solved", group, Spread{Pilot: 2, UntilSpread: 12}, "11", stopped},
		{"both, filled up", group, Spread{Pilot: 2, UntilSpread: 12}, "000100", found},
		{"both, late", group, Spread{Pilot: 2, UntilSpread: 12}, "00000001", found},
		{"budget", limited, Spread{UntilSpread: 30}, "0000000", inVain},
		{"tree without spread", tree, Spread{Pilot: 2}, "11", stopped},
		{"tree with its branches", tree, Spread{Pilot: 2}, "1000", SpreadResult{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := c.rules.On(c.on)
			require.NoError(t, err)
			require.True(t, s.OutcomeAdaptive())
			got := followed(t, s, func(x Expansion, _ int) step {
				require.Less(t, x.Ticket, len(c.returns))
				if c.returns[x.Ticket] == 'x' {
					return step{down: true}
				}
				return ends(float64(c.returns[x.Ticket] - '0'))
			})
			require.Len(t, got.asked, len(c.returns))
			require.Equal(t, c.want, SpreadOf(got.Tree()))
		})
	}
}

func TestBadSpreadIsRefused(t *testing.T) {
	for _, c := range []struct {
		rules Spread
		want  string
	}{
		{Spread{Pilot: 1}, "pilot is 1"},
		{Spread{Pilot: 9}, "pilot is 9"},
		{Spread{UntilSpread: 8}, "until_spread is 8"},
		{Spread{SolvedAbove: new(math.NaN())}, "solved_above"},
	} {
		t.Run(c.want, func(t *testing.T) {
			_, err := c.rules.On(Group{Size: 8}.Strategy())
			require.ErrorContains(t, err, c.want)
		})
	}
	_, err := Spread{Pilot: 2}.On(DefaultBeam().Strategy())
	require.ErrorContains(t, err, "this beam does not")
}

func TestTreeRLBranchesOnlyWhereASampleWillDiffer(t *testing.T) {
	s := TreeRL{Chains: 1, Places: 3, Rounds: 1, Branches: 1, Score: SumSurprise{}, MinScore: 0.7}.Strategy()
	got := followed(t, s, func(_ Expansion, depth int) step {
		return []step{goesOn(-0.6), goesOn(-0.4, -0.4), ends(1, -0.01)}[depth]
	})
	require.Equal(t, []NodeID{Root, 1}, froms(got.asked))
}
