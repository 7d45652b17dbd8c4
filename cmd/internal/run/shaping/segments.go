package shaping

import "focus/search"

// ShapeTree returns Q for each turn of each edge, by the node at which the edge ends.
//
// The rules judge whole replies, so each segment gets the Q of its reply. If branches finish a reply in
// several ways, the segments that they share get the mean.
func (r FoldRules) ShapeTree(t *search.Tree) ([][]float64, error) {
	folded := Folding(t)
	all := make([][]float64, t.Len())
	// A child comes after its parent.
	for id := t.Len() - 1; id >= 0; id-- {
		n := t.Node(search.NodeID(id))
		turns, err := t.Edge(n.ID)
		if err != nil {
			return nil, err
		}
		all[id] = r.Shape(n, turns, folded[id])
		next := meanOfFirst(all, n.Children())
		for i := len(turns) - 1; i >= 0; i-- {
			if turns[i].LeavesReplyOpen() && turns[i].Transition.ByManager {
				all[id][i] = next
			}
			next = all[id][i]
		}
	}
	return all, nil
}

// meanOfFirst returns the mean Q of the first turns of some edges, or 0 if they have none.
func meanOfFirst(all [][]float64, edges []search.NodeID) float64 {
	sum, n := 0.0, 0
	for _, id := range edges {
		if len(all[id]) > 0 {
			sum += all[id][0]
			n++
		}
	}
	return sum / float64(max(1, n))
}
