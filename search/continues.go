package search

import "slices"

// MayContinue reports whether an expansion from a node is in flight or may still be requested. It reports true
// if the strategy does not tell.
func (s *Search) MayContinue(n *Node) bool {
	switch {
	case n.Pending > 0:
		return true
	case !n.Branchable || s.Exhausted():
		return false
	case s.held != nil && s.held.From == n.ID:
		return true
	}
	beam, isBeam := s.selector.(*beamSelector)
	if !isBeam || s.pass < len(s.strategy.Passes)-1 {
		return true
	}
	// In the last pass, a beam search continues only its current candidates. It never returns to a
	// checkpoint that it has dropped.
	isCandidate := slices.ContainsFunc(beam.level, func(c standing) bool { return c.id == n.ID })
	return isCandidate || slices.ContainsFunc(beam.queue.picks, func(p Pick) bool { return p.From == n.ID })
}
