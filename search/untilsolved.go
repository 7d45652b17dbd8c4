package search

import (
	"cmp"
	"slices"
)

const (
	// usualBranches is the most branches of [Rewind.UntilSolved] in a search without a budget.
	usualBranches = 64
	// branchesPerStepBack is the number of branches that must fail to get past a mistake before the search starts further back.
	branchesPerStepBack = 4
)

// rounds is the selector of [Rewind.UntilSolved]. A round is a set of branches from one node. The next
// round is chosen only when all of them have ended, so that short branches do not decide before long ones.
type rounds struct {
	queue
	rule rewinder
	// target is the mistake that the last round tried to correct. from is the node at which that round began.
	target Mistake
	from   NodeID
	// stuck counts the rounds in a row in which no branch has got past the mistake.
	stuck int
	// ends has the last node of each branch of the last round. played counts the branches of all rounds.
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
	r := s.view.rounds
	if r == nil || s.held != nil || !s.affordsRound(r) {
		return false
	}
	failed, solved := r.rule.failed(r.ends)
	// The search ends after a success, and after a round without any reward. Such a round says nothing about the model,
	// and its cause would break the next round too.
	if solved || len(failed) == 0 {
		return false
	}
	s.waiter = &awaitingMistakes{failed: failed, most: len(failed), rounds: r}
	return true
}

// affordsRound reports whether the budget allows another round of branches. If not, no judge needs to look for the
// mistakes of the last one.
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
	w, ok := s.waiter.(*awaitingMistakes)
	if !ok || w.rounds == nil {
		return nil
	}
	needed := make([]bool, s.tree.Len())
	for _, end := range append(slices.Clip(w.failed), s.tree.Node(w.rounds.target.End)) {
		for n := range s.tree.Path(end.ID) {
			needed[n.ID] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(s.tree.nodes), func(n *Node) bool { return needed[n.ID] })
}

// next plans the next round of at most limit branches, from the mistakes of the last round.
func (r *rounds) next(mistakes []Mistake, limit int) {
	r.chooseTarget(mistakes)
	turn := r.target.Turn
	// A step that is only hard needs more tries, and a bad habit needs an earlier start. Nothing tells the two apart,
	// so the rounds alternate between starting at the mistake and starting further back.
	if r.stuck%2 == 0 {
		turn -= turnsBack(r.stuck * r.rule.Branches)
	}
	r.from = r.view.Tree().branchPointBefore(r.target.End, turn)
	r.ends = nil
	r.add(Pick{From: r.from, Keep: true, Apart: true, Note: r.target.Note}, min(r.rule.Branches, limit))
}

// chooseTarget chooses the mistake that the next round tries to correct, and counts the rounds without progress.
func (r *rounds) chooseTarget(mistakes []Mistake) {
	if len(mistakes) == 0 {
		// No mistake was found in this round. The search keeps its previous mistake, which at first is
		// the start of the task.
		r.stuck++
		return
	}
	shared := r.view.Tree().Node(r.from).State.Replies()
	switch m := mistakeToMend(mistakes, shared); {
	case m.Turn > r.target.Turn || m.Turn < shared:
		// The new mistake is later than the old one, which is progress. Or it lies before the start of the round, so
		// the rollout was lost earlier than the search thought.
		r.target = m
		r.stuck = 0
	case m.Turn == r.target.Turn:
		// The mistake is in the same turn as before. The newer rollout is taken: if the round began further back, it
		// reaches that turn in another context.
		r.target = m
		r.stuck++
	default:
		// The round began further back, and has spoilt a turn that was right before. The search keeps the old rollout,
		// which got further.
		r.stuck++
	}
}

// mistakeToMend returns the mistake from which the search goes on. That is the latest one, unless most mistakes lie in
// the replies that all branches have in common. shared is the number of these replies.
func mistakeToMend(mistakes []Mistake, shared int) Mistake {
	byTurn := func(a, b Mistake) int { return cmp.Compare(a.Turn, b.Turn) }
	early := slices.DeleteFunc(slices.Clone(mistakes), func(m Mistake) bool { return m.Turn >= shared })
	if 2*len(early) <= len(mistakes) {
		return slices.MaxFunc(mistakes, byTurn)
	}
	// Most mistakes lie before the start of the branches. If they began at turn 20 and the named turns are 5, 5, 9 and
	// 27, then 20 was named wrongly, and so is 27. The turn that is named most often is the best bet.
	votes := map[int]int{}
	for _, m := range early {
		votes[m.Turn]++
	}
	return slices.MaxFunc(early, func(a, b Mistake) int { return cmp.Or(cmp.Compare(votes[a.Turn], votes[b.Turn]), byTurn(a, b)) })
}

// turnsBack returns how many turns before a mistake new branches begin, after a number of branches have failed to get
// past it: 0, 1, 3, 7 and so on. The named turn may be wrong, or the turns before it may have made the mistake a habit.
func turnsBack(failures int) int {
	// The exponent is capped, because a larger shift could overflow.
	const beyondAnyRollout = 30
	return 1<<min(failures/branchesPerStepBack, beyondAnyRollout) - 1
}
