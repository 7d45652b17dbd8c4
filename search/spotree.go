package search

import (
	"fmt"
	"slices"
)

// SPOTree builds a full tree, as SPO-tree does (arXiv 2505.23564). Every node
// of a level has the same number of children, each one segment long. The edges
// of the last level go to the end of the rollout. It uses no outcomes. Its
// estimator is tree.td with child-mean values and weights, which is unbiased.
// The authors give every edge the same weight, as examples/methods/spo.py does.
type SPOTree struct {
	// Widths has the number of children of each node, by level from the root.
	// Default 6, 6, 6: at most 216 rollouts on 258 edges.
	Widths []int `yaml:"widths"`
	// Segment is the number of turns or segments of an edge above the last level. Default 1: one turn, or one segment
	// if the context manager splits replies. The paper's segments have 30 (GSM8K) or 600 (MATH) tokens.
	Segment int `yaml:"segment"`
}

// DefaultSPOTree is the paper's tree with turns as segments.
func DefaultSPOTree() SPOTree { return SPOTree{Widths: []int{6, 6, 6}, Segment: 1} }

// Validate reports every field out of range and a tree with too many rollouts.
func (c SPOTree) Validate() error {
	bad := map[string]bound{"segment": {c.Segment, 1}, "the number of widths": {len(c.Widths), 1}}
	for i, w := range c.Widths {
		bad[fmt.Sprintf("widths[%d]", i)] = bound{w, 1}
	}
	if limited("widths", c.Widths...) != nil {
		return fmt.Errorf("widths %v give a tree more than %d rollouts", c.Widths, maxGroup)
	}
	return atLeast(bad)
}

// Strategy returns one pass.
func (c SPOTree) Strategy() Strategy {
	s := Strategy{Name: "spo-tree", Credit: "td", Passes: []Pass{{Allocator: Levels{Widths: slices.Clone(c.Widths), Segment: c.Segment}}}}
	s.PlaysToEnd = len(c.Widths) <= 2
	s.PlannedRollouts = 1
	for _, width := range c.Widths {
		s.PlannedRollouts *= width
	}
	if len(c.Widths) == 1 {
		// With more levels the number varies, because a rollout may end early.
		s.Rollouts = c.Widths[0]
	}
	return s
}

// Levels gives every node of a level the same number of children. A rollout
// that ends early is a leaf where it ended.
type Levels struct {
	Widths  []int
	Segment int
}

// Name returns "levels".
func (Levels) Name() string { return "levels" }

// Traits says that it uses nothing to choose.
func (l Levels) Traits() Traits { return Traits{Inner: len(l.Widths) > 1} }

// Open queues the children of the root.
func (l Levels) Open(v *View) Selector {
	s := &levelSelector{view: v, levels: l}
	if len(l.Widths) > 0 {
		s.addChildren(Root, 0, 0)
	}
	return s
}

type levelSelector struct {
	queue
	levels Levels
}

// addChildren queues the children of a node, without those that it has already.
func (s *levelSelector) addChildren(from NodeID, level, existing int) {
	p := Pick{From: from, Decisions: s.levels.Segment}
	if level == len(s.levels.Widths)-1 {
		p.Decisions = 0
	}
	s.add(p, s.levels.Widths[level]-existing)
}

func (s *levelSelector) Applied(_ Expansion, nodes []*Node) {
	// Every edge is one node, so the depth of a node is its level.
	// An agent program has played on from its first node, so that node has a child already.
	n := nodes[0]
	if n.Branchable && n.Depth < len(s.levels.Widths) {
		s.addChildren(n.ID, n.Depth, len(n.children))
	}
}
