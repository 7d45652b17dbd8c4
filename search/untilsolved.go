package search

import (
	"cmp"
	"slices"
)

const (
	// usualBranches is the most branches of [Rewind.UntilSolved] in a search without a budget.
	usualBranches = 64
	// patience is how many branches must get no further before the search goes further back.
	patience = 4
)

// rounds is the selector of [Rewind.UntilSolved]. A round is a set of branches from one node. The next
// round is chosen only when all of them have ended, so that short branches do not decide before long ones.
type rounds struct {
	queue
	rule rewinder
	// aim is the mistake that the last round was to mend, and from the node at which it began.
	aim  Mistake
	from NodeID
	// stuck counts the rounds in a row that have got no further than the aim.
	stuck int
	// ends has the results of the last round, and played counts those of all rounds.
	ends   []*Node
	played int
}

func (r *rounds) Applied(_ Expansion, nodes []*Node) {
	r.ends = append(r.ends, nodes[len(nodes)-1])
	r.played++
}

// awaitRound makes a search wait for the mistakes of the round that has just ended. It reports false if
// no other round follows.
func (s *Search) awaitRound() bool {
	r, ok := s.selector.(*rounds)
	if !ok || s.held != nil || !s.affordsRound(r) {
		return false
	}
	failed, solved := r.rule.failed(r.ends)
	// A round without any reward says nothing about the model, and its cause would end the next one too.
	if solved || len(failed) == 0 {
		return false
	}
	s.selector = &awaitingMistakes{failed: failed, most: len(failed), rounds: r}
	return true
}

// affordsRound reports whether another round can begin. If not, no judge needs to read the last one.
func (s *Search) affordsRound(r *rounds) bool {
	_, fits := s.budget.fits(Cost{Leaves: 1})
	return fits && s.branchesLeft(r) > 0
}

// branchesLeft returns how many branches may still be played, if the budget allows them.
func (s *Search) branchesLeft(r *rounds) int {
	// A budget of tool calls alone never runs out if the model calls no tool.
	limits := s.strategy.Budget
	limits.ToolCalls = 0
	if limits == (Cost{}) {
		return usualBranches - r.played
	}
	return maxGroup - r.played
}

// LeftBehind returns the nodes from which a search with [Rewind.UntilSolved] will never start again, so that
// their sessions can be closed. It returns none unless such a search waits for [Search.Rewind].
func (s *Search) LeftBehind() (nodes []*Node) {
	w, ok := s.selector.(*awaitingMistakes)
	if !ok || w.rounds == nil {
		return nil
	}
	needed := make([]bool, s.tree.Len())
	for _, end := range append(slices.Clip(w.failed), s.tree.Node(w.rounds.aim.End)) {
		for n := range s.tree.Path(end.ID) {
			needed[n.ID] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(s.tree.nodes), func(n *Node) bool { return needed[n.ID] })
}

// next plans a round of at most limit branches, from the mistakes of the last one.
func (r *rounds) next(mistakes []Mistake, limit int) {
	r.takeAim(mistakes)
	turn := r.aim.Turn
	// A step that is only hard needs more tries, and a habit needs an earlier start. Nothing tells them
	// apart, so every second round does each.
	if r.stuck%2 == 0 {
		turn -= turnsBack(r.stuck * r.rule.Branches)
	}
	r.from = r.view.Tree().branchPointBefore(r.aim.End, turn)
	r.ends = nil
	r.add(Pick{From: r.from, Keep: true, Apart: true, Note: r.aim.Note}, min(r.rule.Branches, limit))
}

// takeAim chooses the mistake that the next round is to mend.
func (r *rounds) takeAim(mistakes []Mistake) {
	if len(mistakes) == 0 {
		// Nobody has named a turn. Then the aim stands, which at first is the start of the task.
		r.stuck++
		return
	}
	shared := r.view.Tree().Node(r.from).State.Replies()
	switch m := mistakeToMend(mistakes, shared); {
	case m.Turn > r.aim.Turn || m.Turn < shared:
		// The search has got further, or has learnt that its rollout was lost before the round began.
		r.aim = m
		r.stuck = 0
	case m.Turn == r.aim.Turn:
		// If the round began further back, the newer rollout reaches the turn in another context.
		r.aim = m
		r.stuck++
	default:
		// The round began further back, and has spoilt a turn that was right. The old rollout got further.
		r.stuck++
	}
}

// mistakeToMend returns the mistake from which the search goes on: the latest, and of equal ones the first.
// shared is the number of replies that all the rollouts have in common.
func mistakeToMend(mistakes []Mistake, shared int) Mistake {
	byTurn := func(a, b Mistake) int { return cmp.Compare(a.Turn, b.Turn) }
	early := slices.DeleteFunc(slices.Clone(mistakes), func(m Mistake) bool { return m.Turn >= shared })
	if 2*len(early) <= len(mistakes) {
		return slices.MaxFunc(mistakes, byTurn)
	}
	// Most branches were lost before they began. If they began at turn 20 and the named turns are 5, 5, 9
	// and 27, then 20 was a wrong name and so is 27. The turn that is named most often is the best bet.
	votes := map[int]int{}
	for _, m := range early {
		votes[m.Turn]++
	}
	return slices.MaxFunc(early, func(a, b Mistake) int { return cmp.Or(cmp.Compare(votes[a.Turn], votes[b.Turn]), byTurn(a, b)) })
}

// turnsBack returns how far before a turn branches begin after so many have got no further: 0, 1, 3, 7 and so on.
// The named turn may be wrong, or the turns before it may have made the mistake a habit.
func turnsBack(failures int) int {
	const beyondAnyRollout = 30 // a larger shift could overflow
	return 1<<min(failures/patience, beyondAnyRollout) - 1
}
