package search

// prune marks the finished rollouts that are not trained.
func (s *Search) prune() {
	if s.strategy.Prune != nil {
		for _, id := range s.strategy.Prune(s.tree, s.view) {
			s.tree.nodes[id].Pruned = true
		}
	}
	s.tree.pruneCopies()
}

// pruneCopies keeps only the first of a node's branches that have ended without sampling anything. They are all the
// same rollout, which must count once in a baseline. A player cannot always foresee such an end: a context manager may
// find no room for its question, or a chat API may refuse the prompt as too long.
func (t *Tree) pruneCopies() {
	kept := map[NodeID]bool{}
	for n := range t.Leaves() {
		trained := n.State.Done() && n.Failure == nil && !n.Pruned && !n.Probe() && !n.BeginsApart() && n.Expansion.Hint == nil
		// Each stopped branch has its own lot, and so its own share in the value of its node.
		if !trained || n.Chance() != 0 || n.Parent == Root || n.State.Len() > t.Node(n.Parent).State.Len() {
			continue
		}
		n.Pruned = kept[n.Parent]
		kept[n.Parent] = true
	}
}
