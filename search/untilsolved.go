package search

import (
	"cmp"
	"slices"
)

const (
	// usualBranches is the most branches of [Rewind.UntilSolved] in a search without a budget.
	usualBranches = 64
	// patience is how many branches must fail at a turn before the search goes further back.
	patience = 4
)

// rounds is the selector of [Rewind.UntilSolved]. A round is a set of branches from one node. The next
// round is chosen only when all of them have ended, so that short branches do not decide before long ones.
type rounds struct {
	queue
	rule rewinder
	// from is the node at which the last round began, and turn the mistake that it was to mend.
	from NodeID
	turn int
	// ends has the results of the last round, and played counts those of all rounds.
	ends   []*Node
	played int
	// failures counts for each turn the branches that have failed there.
	failures map[int]int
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

// branchesLeft also ends a search whose budget never runs out, such as one of tool calls in a task without tools.
func (s *Search) branchesLeft(r *rounds) int {
	if s.strategy.Budget == (Cost{}) {
		return usualBranches - r.played
	}
	return maxGroup - r.played
}

// next plans a round of at most limit branches, from the mistakes of the failed rollouts of the last one.
func (r *rounds) next(failed []*Node, mistakes []Mistake, limit int) {
	tree := r.view.Tree()
	shared := tree.Node(r.from).State.Replies()
	if len(mistakes) == 0 {
		// Nobody has named a turn. Then the last one stands, which at first is the start of the task.
		for _, n := range failed {
			mistakes = append(mistakes, Mistake{End: n.ID, Turn: r.turn, Note: "no new turn is named"})
		}
	}
	for _, m := range mistakes {
		// Only a branch that has sampled the turn anew shows that the model fails there again.
		if r.played > 0 && m.Turn >= shared {
			r.failures[m.Turn]++
		}
	}
	m := mistakeToMend(mistakes, shared)
	r.turn = m.Turn
	r.from = tree.branchPointBefore(m.End, m.Turn-turnsBack(r.failures[m.Turn]))
	r.ends = nil
	r.add(Pick{From: r.from, Keep: true, Apart: true, Note: m.Note}, min(r.rule.Branches, limit))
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

// turnsBack returns how far before a turn branches begin after so many have failed there: 0, 1, 3, 7 and so on.
// The named turn may be wrong, or the turns before it may have made the mistake a habit.
func turnsBack(failures int) int {
	const beyondAnyRollout = 30 // a larger shift could overflow
	return 1<<min(failures/patience, beyondAnyRollout) - 1
}
