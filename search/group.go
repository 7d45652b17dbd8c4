package search

import "fmt"

// Group plays independent rollouts of a task, as GRPO does (arXiv 2402.03300).
type Group struct {
	// Size is the number of rollouts of each task, at least 1. Default 8 in a job.
	Size int `yaml:"size"`
}

// Strategy returns one pass with Size rollouts.
func (g Group) Strategy() Strategy {
	return Strategy{Name: "group", Passes: []Pass{{Allocator: Roots{Count: g.Size}}}, Rollouts: g.Size}
}

// maxGroup is the most rollouts of a tree. No real group is as large.
const maxGroup = 1 << 16

// Validate reports a size out of range.
func (g Group) Validate() error {
	if g.Size < 1 {
		return fmt.Errorf("size is %d, must be at least 1", g.Size)
	}
	if g.Size > maxGroup {
		return fmt.Errorf("size is %d, must be at most %d", g.Size, maxGroup)
	}
	return nil
}

// Roots plays rollouts from the root to their end.
type Roots struct {
	Count int
	// Keep makes a node at every branch point on the way.
	Keep bool
}

// Name returns "roots".
func (Roots) Name() string { return "roots" }

// Traits returns none: the choice uses nothing.
func (Roots) Traits() Traits { return Traits{} }

// Open starts a pass.
func (r Roots) Open(*View) Selector { return &rootSelector{left: r.Count, keep: r.Keep} }

type rootSelector struct {
	left int
	keep bool
}

func (s *rootSelector) Next() (Pick, bool) {
	if s.left == 0 {
		return Pick{}, false
	}
	s.left--
	return Pick{From: Root, Keep: s.keep}, true
}

func (*rootSelector) Applied(Expansion, []*Node) {}
