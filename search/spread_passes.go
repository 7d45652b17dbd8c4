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
		// A rollout that broke or has not ended says nothing about its task: 1, broken, 1 has no
		// spread. The branches of a rewind have a baseline of their own, so they do not count either.
		if n.Failure != nil || !n.State.Done() || n.Expansion.Apart {
			continue
		}
		r, ok := n.State.Return()
		if !ok {
			continue
		}
		// In a game where one wins what the other loses, only the returns of the agents show spread.
		if ownScores && agentsDiffer(n.State, ofAgents) || !ownScores && scored > 0 && r != common {
			return 0, false
		}
		if scored == 0 || r > common {
			common = r
		}
		scored++
	}
	// One return cannot show that a task has no spread. If two of a pilot of three break, the group goes on.
	return common, scored >= 2
}

// agentsDiffer reports whether an agent of a rollout has another return than in earlier ones, and adds its return to them.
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

// pilot plays the first rollouts.
type pilot struct{ Roots }

func (pilot) Name() string { return pilotName }

// remainingRoots plays rollouts from the root until the tree has Count of them.
type remainingRoots struct{ Roots }

func (r remainingRoots) Open(v *View) Selector {
	r.Count = max(0, r.Count-len(v.Tree().Node(Root).Children()))
	return r.Roots.Open(v)
}

// unlessZeroSpread leaves out a pass if the returns so far are the same.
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

// untilSpread repeats a step while the returns are the same and do not solve the task.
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

// Next decides only between whole steps, so that short rollouts do not decide before long ones.
func (s *untilSelector) Next() (Pick, bool) {
	if root := s.tree.Node(Root); s.left == 0 && root.Pending == 0 {
		// With the threshold 0.5, the returns 0 0 0 0 get another step. The returns 1 1 1 1 get none,
		// because the task is solved.
		if r, same := commonReturn(s.tree); same && r <= s.rule.solvedAbove {
			s.left = min(s.rule.step.Count, s.rule.limit-len(root.Children()))
		}
	}
	return s.rootSelector.Next()
}
