package search

import "focus/rollout"

// commonReturn returns the return that all rollouts of a tree have. same is false if their returns
// differ, or if fewer than two have one. If agents have their own scores, each is compared with itself,
// and common is the highest return of a rollout.
func commonReturn(t *Tree) (common float64, same bool) {
	scored := 0
	ownScores := false
	for n := range t.Leaves() {
		ownScores = ownScores || n.State.HasAgentScores()
	}
	ofAgents := map[string]float64{}
	for n := range t.Leaves() {
		// A rollout that broke or has not ended says nothing about its task: the returns 1, broken, 1 count as equal.
		// The branches of a rewind have a baseline of their own, so they do not count either.
		if n.Failure != nil || !n.State.Done() || n.Expansion.Apart {
			continue
		}
		r, ok := n.State.Return()
		if !ok {
			continue
		}
		// If agents have their own scores, each agent's returns are compared. In a game where one wins what the other
		// loses, the total is always the same.
		if ownScores && agentsDiffer(n.State, ofAgents) || !ownScores && scored > 0 && r != common {
			return 0, false
		}
		if scored == 0 || r > common {
			common = r
		}
		scored++
	}
	// A single return does not count as zero variance. If two rollouts of a pilot of three break, the group goes on.
	return common, scored >= 2
}

// agentsDiffer reports whether some agent's return in a rollout differs from its return in earlier rollouts. It records
// the returns in the map earlier.
func agentsDiffer(s rollout.State, earlier map[string]float64) bool {
	for _, name := range s.AgentNames() {
		r, scored := s.ScoredAs(name).Return()
		if !scored {
			continue
		}
		if before, seen := earlier[name]; seen && before != r {
			return true
		}
		earlier[name] = r
	}
	return false
}

// pilot is the pass that plays the first few rollouts of a task, to see whether their returns differ.
type pilot struct{ Roots }

func (pilot) Name() string { return pilotName }

// remainingRoots plays rollouts from the root until the tree has Count of them.
type remainingRoots struct{ Roots }

func (r remainingRoots) Open(v *View) Selector {
	r.Count = max(0, r.Count-len(v.Tree().Node(Root).Children()))
	return r.Roots.Open(v)
}

// unlessZeroSpread wraps a pass, and skips it if all returns so far are equal.
type unlessZeroSpread struct{ Allocator }

func (u unlessZeroSpread) Traits() Traits {
	t := u.Allocator.Traits()
	t.OutcomeAdaptive = true
	return t
}

func (u unlessZeroSpread) Open(v *View) Selector {
	if _, same := commonReturn(v.Tree()); same {
		return &queue{}
	}
	return u.Allocator.Open(v)
}

// untilSpread is the pass that adds batches of independent rollouts while all returns are equal and none
// solves the task.
type untilSpread struct {
	step        Roots
	limit       int
	solvedAbove float64
}

func (untilSpread) Name() string   { return untilName }
func (untilSpread) Traits() Traits { return Traits{OutcomeAdaptive: true} }

func (u untilSpread) Open(v *View) Selector {
	return &untilSelector{rootSelector{keep: u.step.Keep}, u, v.Tree()}
}

type untilSelector struct {
	rootSelector
	rule untilSpread
	tree *Tree
}

// Next returns the next rollout to add. It decides on another batch only when the last one has ended, so that short
// rollouts do not decide before long ones.
func (s *untilSelector) Next() (Pick, bool) {
	if root := s.tree.Node(Root); s.left == 0 && root.Pending == 0 {
		// With the threshold 0.5, the returns 0 0 0 0 get another batch of rollouts. The returns 1 1 1 1 get none,
		// because the task is solved.
		if r, same := commonReturn(s.tree); same && r <= s.rule.solvedAbove {
			s.left = min(s.rule.step.Count, s.rule.limit-len(root.Children()))
		}
	}
	return s.rootSelector.Next()
}
