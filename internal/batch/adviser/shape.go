package adviser

import (
	"focus/internal/batch/tally"
	"focus/search"
	"focus/search/credit"
)

// shape has a finished tree and its advantages, to count how many of its rollouts and tokens are compared.
type shape struct {
	tree    *search.Tree
	numbers credit.Tree
	credits *credit.Credit
	// ended counts the rollouts through each node that have ended, and trained counts the trained ones. Both leave out
	// branches below the node that are compared apart. ended includes probes and rollouts without a reward, because the
	// search has meant to compare them.
	ended, trained []int
	// rollouts counts all trained rollouts of the tree.
	rollouts int
	// rivals lists, for each fork, the edges that are compared there and that lead to an ended rollout.
	rivals map[fork][]int
}

// fork identifies a set of edges that leave one node and are compared with each other.
type fork struct {
	parent int
	apart  bool
	hint   string
}

func forkOf(n credit.Node) fork { return fork{n.Parent, n.Apart, n.Hint} }

func shapeOf(t *search.Tree, numbers credit.Tree, credits *credit.Credit) shape {
	s := shape{tree: t, numbers: numbers, credits: credits, ended: make([]int, t.Len()), trained: make([]int, t.Len()), rivals: map[fork][]int{}}
	for n := range t.Leaves() {
		if hasEnded(n) && !n.Pruned {
			s.ended[n.ID] = 1
		}
		if credits.Nodes[n.ID].Advantage != nil {
			s.trained[n.ID] = 1
			s.rollouts++
		}
	}
	// A child has a higher id than its parent, so this order visits the children first.
	for id := t.Len() - 1; id > 0; id-- {
		n := numbers.Nodes[id]
		if s.ended[id] > 0 {
			s.rivals[forkOf(n)] = append(s.rivals[forkOf(n)], id)
		}
		if !n.Apart {
			s.ended[n.Parent] += s.ended[id]
			s.trained[n.Parent] += s.trained[id]
		}
	}
	return s
}

func hasEnded(n *search.Node) bool { return n.State.Done() || n.Failure != nil }

// figures returns the counts of the tree's rollouts, forks and uncompared tokens, for the summary of the run.
func (s shape) figures() tally.Shapes {
	out := tally.Shapes{Trees: 1, Rollouts: s.rollouts, Effective: s.credits.EffectiveLeaves(), RootWeight: s.rootWeight(), RootRollouts: s.trained[search.Root]}
	if out.RootWeight == out.RootRollouts {
		out.AsPlanned = 1
	}
	for at, edges := range s.rivals {
		if at.parent != int(search.Root) && !at.apart && len(edges) > 1 {
			out.Forks++
		}
	}
	isCompared := make([]bool, s.tree.Len())
	for id := 1; id < s.tree.Len(); id++ {
		n := s.numbers.Nodes[id]
		hasRival := len(s.rivals[forkOf(n)]) > 1 || !n.Apart && isCompared[n.Parent]
		isCompared[id] = s.ended[id] > 0 && hasRival
		out.Tokens += int64(n.Tokens)
		if !isCompared[id] {
			out.Uncompared += int64(n.Tokens)
		}
	}
	return out
}

// rootWeight returns the weight that the estimator has given to the root; see [credit.Tree].Planned.
func (s shape) rootWeight() (weight int) {
	if s.numbers.Planned == 0 || s.trained[search.Root] == 0 {
		return s.trained[search.Root]
	}
	if s.numbers.Planned != credit.FirstRollouts {
		return s.numbers.Planned
	}
	for _, first := range s.rivals[fork{parent: int(search.Root)}] {
		weight += min(1, s.trained[first])
	}
	return weight
}

func (s shape) hasPlannedSize() bool { return s.ended[search.Root] == s.numbers.Planned }

// isUneven reports whether compared edges lead to different numbers of rollouts.
func (s shape) isUneven() bool {
	for _, edges := range s.rivals {
		for _, id := range edges {
			if s.ended[id] != s.ended[edges[0]] {
				return true
			}
		}
	}
	return false
}
