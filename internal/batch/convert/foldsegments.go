package convert

import (
	"slices"

	"focus/rollout"
	"focus/search"
)

// shapeTree returns the shaping reward Q of [credit.FoldShape] for each turn of each edge, indexed by the node at which
// the edge ends.
//
// The rules judge whole replies, so each segment gets the Q of its reply. If branches finish a reply in several ways,
// the segments that they share get the mean.
func (r FoldRules) shapeTree(t *search.Tree) ([][]float64, error) {
	folded := folding(t)
	all := make([][]float64, t.Len())
	// first maps each edge to the shaping reward of the first task turn in that edge or below it.
	first := map[search.NodeID]float64{}
	// A child has a higher id than its parent, so this order visits the children first.
	for id := t.Len() - 1; id >= 0; id-- {
		n := t.Node(search.NodeID(id))
		turns, err := t.Edge(n.ID)
		if err != nil {
			return nil, err
		}
		all[id] = r.shape(n, turns, folded[id])
		next, known := meanOf(first, n.Children())
		for i, turn := range slices.Backward(turns) {
			if turn.Tag == rollout.TagFold {
				// Notes between two segments are no part of the reply.
				continue
			}
			if turn.LeavesReplyOpen() && turn.Transition.ByManager {
				all[id][i] = next
			}
			next, known = all[id][i], true
		}
		if known {
			first[n.ID] = next
		}
	}
	return all, nil
}

// meanOf returns the mean of the values that some edges have, and false if none has one.
func meanOf(values map[search.NodeID]float64, edges []search.NodeID) (float64, bool) {
	sum, n := 0.0, 0
	for _, id := range edges {
		if v, ok := values[id]; ok {
			sum += v
			n++
		}
	}
	return sum / float64(max(1, n)), n > 0
}
