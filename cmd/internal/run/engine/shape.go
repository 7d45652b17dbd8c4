package engine

import (
	"focus/cmd/internal/run/tally"
	"focus/search"
	"focus/search/credit"
)

// shape is a finished tree with its credit.
type shape struct {
	tree    *search.Tree
	numbers credit.Tree
	worth   *credit.Credit
	// ended and trained count the rollouts through each node, without those that begin apart below it.
	// ended also has probes and rollouts without a reward: the search has meant to compare them.
	ended, trained []int
	// rollouts counts all trained rollouts.
	rollouts int
	// rivals has the edges that lead to an ended rollout, by the fork at which they are compared.
	rivals map[fork][]int
}

// fork names the edges of a node that are compared with each other.
type fork struct {
	parent int
	apart  bool
	hint   string
}

func forkOf(n credit.Node) fork { return fork{n.Parent, n.Apart, n.Hint} }

func shapeOf(t *search.Tree, numbers credit.Tree, worth *credit.Credit) shape {
	s := shape{tree: t, numbers: numbers, worth: worth, ended: make([]int, t.Len()), trained: make([]int, t.Len()), rivals: map[fork][]int{}}
	for n := range t.Leaves() {
		if hasEnded(n) && !n.Pruned {
			s.ended[n.ID] = 1
		}
		if worth.Nodes[n.ID].Advantage != nil {
			s.trained[n.ID] = 1
			s.rollouts++
		}
	}
	for id := t.Len() - 1; id > 0; id-- { // a child comes after its parent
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

// figures returns the counts of this one tree.
func (s shape) figures() tally.Shapes {
	out := tally.Shapes{Trees: 1, Rollouts: s.rollouts, Effective: s.worth.EffectiveLeaves(), RootWeight: s.rootWeight(), RootRollouts: s.trained[search.Root]}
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

// isUneven reports whether the replies have decided how many rollouts follow them. A tree of the planned size
// can be uneven by design.
func (s shape) isUneven() bool {
	if s.ended[search.Root] == s.numbers.Planned {
		return false
	}
	for _, edges := range s.rivals {
		for _, id := range edges {
			if s.ended[id] != s.ended[edges[0]] {
				return true
			}
		}
	}
	return false
}
