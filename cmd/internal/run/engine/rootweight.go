package engine

import (
	"focus/search"
	"focus/search/credit"
)

// RootWeight is the weight of the roots of a source, which is fixed before anything is sampled.
type RootWeight struct {
	// Planned is as in [credit.Tree].
	Planned int
	// MayBeGroup says that the search has not forked below the root in the check at the start.
	MayBeGroup bool
}

// of returns the [credit.Tree].Planned of a tree.
func (w RootWeight) of(t *search.Tree, comparesHints bool) int {
	// A user's search that plays only independent rollouts is a group: if one of 8 has no reward, the others keep
	// the weight 1. A tree with a fork or with another size gets the plan, because its replies may have caused that.
	if w.MayBeGroup && RootWeightOf(t, comparesHints) == w {
		return credit.FirstRollouts
	}
	return w.Planned
}

// RootWeightOf returns the weight for a search that has grown this tree from made-up turns.
// comparesHints is as in [Config].
func RootWeightOf(t *search.Tree, comparesHints bool) RootWeight {
	w := RootWeight{MayBeGroup: true}
	isBeside := make([]bool, t.Len())
	children := make([]int, t.Len())
	byTurns, longest := map[int]int{}, 0
	for n := range t.Nodes() {
		if n.ID == search.Root {
			continue
		}
		isBeside[n.ID] = isBeside[n.Parent] || n.Probe() || n.BeginsApart() || n.Hint() != nil && !comparesHints
		if isBeside[n.ID] {
			continue
		}
		byTurns[n.State.Len()]++
		longest = max(longest, n.State.Len())
		children[n.Parent]++
		if n.Parent != search.Root && children[n.Parent] > 1 {
			w.MayBeGroup = false
		}
		if n.State.Done() && !n.Pruned {
			w.Planned++
		}
	}
	// A search of four single steps expects a game of four turns, and so ends none of the longer made-up rollouts.
	if w.Planned == 0 {
		w.Planned = max(1, byTurns[longest])
	}
	return w
}
