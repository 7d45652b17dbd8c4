package search

import (
	"math"
	"slices"
	"strconv"

	"focus/rollout"
)

// Open starts a pass. With a root split, the tree already has the first
// rollout.
func (c ARPO) Open(v *View) Selector {
	if c.Score == nil {
		c.Score = DefaultARPO().Score
	}
	s := &arpoSelector{ARPO: c, v: v}
	for n := range v.Tree().Leaves() {
		if n.State.Done() {
			s.started++
		}
	}
	roots := c.Roots
	if c.RootSplit > 0 {
		roots = s.measure()
	}
	for s.started < roots {
		s.start(Pick{From: Root, Decisions: 1})
	}
	for n := range v.Tree().Nodes() {
		s.tryBranch(n)
	}
	s.endRound()
	return s
}

// arpoSelector continues each path on its own: no path waits for another.
type arpoSelector struct {
	ARPO
	v     *View
	queue []Pick
	// asked counts picks, back their results, and started rollouts.
	asked, back, started int
	// A round is all picks that were queued when the round before was complete.
	// It ends at the result with the number mark. rounds counts the consecutive
	// rounds before it that branched.
	mark, rounds int
	branched     bool
}

func (s *arpoSelector) Next() (Pick, bool) {
	for {
		root := s.v.Tree().Node(Root)
		if len(s.queue) == 0 && s.asked == s.back && s.started < s.Size && s.v.Room(root) {
			// All rollouts have ended: start another one at the root.
			s.start(Pick{From: Root, Decisions: 1})
		}
		if len(s.queue) == 0 {
			return Pick{}, false
		}
		next := s.queue[0]
		s.queue = s.queue[1:]
		if s.v.Room(s.v.Tree().Node(next.From)) {
			s.asked++
			return next, true
		}
		// Only new branches can be without room: a path that continues is the
		// first child of its checkpoint.
		s.started--
	}
}

func (s *arpoSelector) Applied(_ Expansion, nodes []*Node) {
	s.back++
	for _, n := range nodes {
		s.tryBranch(n)
	}
	if end := nodes[len(nodes)-1]; s.v.Room(end) {
		s.queue = append(s.queue, Pick{From: end.ID, Decisions: 1})
	}
	if s.back == s.mark {
		s.endRound()
	}
}

// endRound ends a round.
func (s *arpoSelector) endRound() {
	if s.branched {
		s.rounds++
	} else {
		s.rounds = 0
	}
	s.branched, s.mark = false, s.asked+len(s.queue)
}

// start queues another rollout.
func (s *arpoSelector) start(p Pick) {
	s.started++
	s.queue = append(s.queue, p)
}

// tryBranch may branch before an edge that follows a tool result. The first
// edge after the tool result shows how sure the policy was there, so only this
// edge is used, unless it failed.
func (s *arpoSelector) tryBranch(n *Node) {
	t := s.v.Tree()
	if n.ID == Root || n.Failure != nil || !s.toolResult(n.Parent) || t.Node(n.Parent).Children()[0] != n.ID {
		return
	}
	p := s.probability(s.delta(n.ID), s.rounds)
	r := s.v.Rand("arpo " + strconv.Itoa(int(n.Parent)))
	for range s.Beam - 1 {
		if r.Float64() < p && s.started < s.Size && s.v.Room(t.Node(n.Parent)) {
			s.branched = true
			s.start(Pick{From: n.Parent, Decisions: 1, Prior: &p})
		}
	}
}

// toolResult reports whether a tool ran on the edge to a node.
func (s *arpoSelector) toolResult(id NodeID) bool {
	turns, err := s.v.Tree().Edge(id)
	return err == nil && slices.ContainsFunc(turns, func(t *rollout.Turn) bool { return t.Transition != nil && t.Transition.ToolCalls > 0 })
}

// delta returns how much the entropy of an edge is above that of the rollout's
// first turn. It returns 0 if one of them has no score.
func (s *arpoSelector) delta(id NodeID) float64 {
	now, ok := s.entropy(id, s.Score)
	first, scored := s.entropy(s.v.Tree().Branch(id)[1], s.Score)
	if !ok || !scored {
		return 0
	}
	return now - first
}

func (s *arpoSelector) entropy(id NodeID, u Uncertainty) (float64, bool) {
	turns, err := s.v.Tree().Edge(id)
	if err != nil {
		return 0, false
	}
	h, ok := u.Score(slices.Values(turns))
	return h / math.Log(float64(s.Vocabulary)), ok
}

// measure returns how many rollouts start at the root, computed from the first
// rollout. If that has no tool result or no scores, it returns Roots.
func (s *arpoSelector) measure() int {
	var root []float64
	var tool []float64
	for n := range s.v.Tree().Nodes() {
		switch {
		case n.ID == Root || n.Failure != nil:
		case n.Depth == 1:
			if h, ok := s.entropy(n.ID, FirstSurprise{Tokens: splitTokens}); ok {
				root = append(root, h)
			}
		case s.toolResult(n.Parent):
			if h, ok := s.entropy(n.ID, s.Score); ok {
				tool = append(tool, h)
			}
		}
	}
	if len(root) == 0 || len(tool) == 0 {
		return s.Roots
	}
	return s.split(mean(root), mean(tool))
}
