package engine

import (
	"focus/search"
	"focus/search/credit"
)

// RootWeight is the number of rollouts that the root of each tree of a source stands for in the estimator's weights. It
// is fixed before anything is sampled.
type RootWeight struct {
	// Planned is the number of rollouts that the search is planned to make; see [credit.Tree].Planned.
	Planned int
	// MayBeGroup says that the search made only independent rollouts in the check at the start, and
	// forked none of them.
	MayBeGroup bool
}

// of returns the weight of one tree's root, for [credit.Tree].Planned.
func (w RootWeight) of(t *search.Tree, comparesHints bool) int {
	// A user's search that plays only independent rollouts is a group: if one of 8 has no reward, the
	// others keep the weight 1. A tree with a fork or with another size gets the planned weight, because
	// its replies may have caused its shape.
	if w.MayBeGroup && RootWeightOf(t, comparesHints) == w {
		return credit.FirstRollouts
	}
	return w.Planned
}

// RootWeightOf derives the weight of the root from a tree that a user's search has grown on made-up turns.
// comparesHints says that hinted branches count like the others.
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
	// If no rollout has ended, the longest paths count. A search of four single steps expects a game of four turns, and
	// so ends none of the longer made-up rollouts.
	if w.Planned == 0 {
		w.Planned = max(1, byTurns[longest])
	}
	return w
}
