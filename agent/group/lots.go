package group

import "focus/search"

// estimatedReward returns what a rollout adds to a mean reward, or nil if it has no reward or has met no lot. Each
// reward after a lot is divided by its chance, so the mean is right on average although some paths were stopped.
func (c Converter) estimatedReward(t *search.Tree, end *search.Node) *float64 {
	if _, scored := end.State.Reward(); !scored || !end.State.Done() {
		return nil
	}
	var later float64
	if !end.Expansion.Stopped {
		later = c.shares().End(end.State)
	}
	hasLot := false
	for n := range t.Path(end.ID) {
		// Edge cannot fail here, because the edge was checked when its result joined the tree.
		turns, _ := t.Edge(n.ID)
		for _, turn := range turns {
			later += c.shares().Step(turn)
		}
		if chance := n.Chance(); chance != 0 {
			later /= chance
			hasLot = true
		}
	}
	if !hasLot {
		return nil
	}
	return &later
}
