package adviser

import (
	"math"
	"slices"

	"focus/internal/batch/tally"
	"focus/search"
	"focus/search/credit"
)

// fullAdvantage is reached in each group that GRPO divides by its deviation, unless credit.eps outweighs that
// deviation. The largest advantage of such a group is at least √½.
const fullAdvantage = 0.5

// countReturns counts how the returns of a group differ, for the advice about grpo and about pairs.
func (g *group) countReturns(numbers credit.Tree, credits *credit.Credit) {
	can := credit.Estimator{Method: g.adviser.Method}.Abilities()
	if can.Standardizes {
		countScale(g.count, returnsOf(g.tree, numbers, credits), credits)
	}
	if g.strategy.Name != "pairs" || len(g.strategy.Passes) != 1 {
		return
	}
	// A search in Go can have any name.
	if levels, ok := g.strategy.Passes[0].Allocator.(search.Levels); ok && len(levels.Widths) == 2 && levels.Widths[1] == 2 {
		steps := 0
		if can.ComparesPairs {
			steps = levels.Segment
		}
		g.count.Twins(trunksOf(numbers, returnsOf(g.tree, numbers, credits)), steps)
	}
}

// returnsOf returns what the estimator has compared at the root, with all penalties, by the node at which a rollout ends.
func returnsOf(t *search.Tree, numbers credit.Tree, credits *credit.Credit) map[int]float64 {
	returns := map[int]float64{}
	for leaf := range t.Leaves() {
		value := credits.Nodes[leaf.ID].Value
		if value == nil {
			continue
		}
		sum, isApart := *value, false
		for id := int(leaf.ID); id != credit.NoParent; id = numbers.Nodes[id].Parent {
			sum += numbers.Nodes[id].EdgeReward
			isApart = isApart || numbers.Nodes[id].Apart
		}
		if !isApart {
			returns[int(leaf.ID)] = sum
		}
	}
	return returns
}

// countScale counts the range of a group's returns, if it has become a full advantage. So it leaves out a group that was
// dropped, and returns that differ only by rounding.
func countScale(count *tally.Counters, returns map[int]float64, credits *credit.Credit) {
	low, high := math.Inf(1), math.Inf(-1)
	isFull := false
	for id, r := range returns {
		low = min(low, r)
		high = max(high, r)
		if a := credits.Nodes[id].Advantage; a != nil && math.Abs(*a) >= fullAdvantage {
			isFull = true
		}
	}
	if isFull && high > low {
		count.Scale(high - low)
	}
}

// trunksOf returns the edges from the root of a tree of pairs. Each edge of such a tree is one node.
func trunksOf(numbers credit.Tree, returns map[int]float64) []tally.Trunk {
	var ids []int
	var trunks []tally.Trunk
	// A child has a higher id than its parent.
	for id := 1; id < len(numbers.Nodes); id++ {
		n := numbers.Nodes[id]
		at, isBranch := slices.BinarySearch(ids, n.Parent)
		if isBranch {
			trunks[at].Forked = true
			trunks[at].BranchTokens += n.Tokens
			trunks[at].BranchTurns += n.Turns
		} else {
			at = len(trunks)
			ids = append(ids, id)
			trunks = append(trunks, tally.Trunk{Tokens: n.Tokens})
		}
		if r, ok := returns[id]; ok {
			trunks[at].Rewards = append(trunks[at].Rewards, r)
		}
	}
	return trunks
}
