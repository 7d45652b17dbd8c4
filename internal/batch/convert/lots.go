package convert

import (
	"slices"

	"focus/dataset"
	"focus/search"
	"focus/search/credit"
)

// markLots gives each rollout that has met a lot what the means of a run need to make up for the stopped paths.
func (c Converter) markLots(t *search.Tree, numbers credit.Tree, out *dataset.Tree) {
	if !slices.ContainsFunc(numbers.Nodes, func(n credit.Node) bool { return n.Chance != 0 }) {
		return
	}
	below := rolloutsBelow(t, numbers)
	for end := range t.Nodes() {
		if _, scored := end.State.Reward(); scored && end.State.Done() {
			out.Nodes[end.ID].Lots, out.Nodes[end.ID].EstimatedReward = c.lotsOf(t, end, below)
		}
	}
}

// rolloutsBelow counts for each node the finished rollouts through it that a mean counts.
func rolloutsBelow(t *search.Tree, numbers credit.Tree) map[search.NodeID]int {
	below := map[search.NodeID]int{}
	for leaf := range t.Leaves() {
		if !leaf.State.Done() || leaf.Probe() || leaf.State.Hint != nil {
			continue
		}
		for n := range t.Path(leaf.ID) {
			below[n.ID]++
			if numbers.Nodes[n.ID].Apart {
				break
			}
		}
	}
	return below
}

// lotsOf returns the lots that a rollout has survived, and what it adds to a mean reward. That is nil if it has met no
// lot.
func (c Converter) lotsOf(t *search.Tree, end *search.Node, below map[search.NodeID]int) (lots []dataset.LotInfo, estimated *float64) {
	// A stopped path keeps the reward of the given turns, so a survivor must not count that for it again.
	earned := c.shares().Given(end.State)
	sum := 0.0
	weight := 1.0
	for _, id := range t.Branch(end.ID) {
		if n := t.Node(id); n.Chance() != 0 && !n.Expansion.Stopped {
			// A survivor stands for 1/chance − 1 stopped paths. Each of those is one rollout in a mean, so the rollouts
			// into which the survivor forks share them.
			own := 1 + (1/n.Chance()-1)/float64(max(1, below[id]))
			lots = append(lots, dataset.LotInfo{Node: id, Chance: n.Chance(), Earned: earned, Weight: own})
			weight *= own
		}
		// Edge cannot fail here, because the edge was checked when its result joined the tree.
		turns, _ := t.Edge(id)
		for _, turn := range turns {
			earned += c.shares().Step(turn)
			sum += weight * c.shares().Step(turn)
		}
	}
	switch {
	case end.Expansion.Stopped:
		return lots, &sum
	case lots == nil:
		return nil, nil
	}
	return lots, new(sum + weight*c.shares().End(end.State))
}
