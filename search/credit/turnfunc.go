package credit

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// TurnFunc is an estimator of your own that gives each turn of a rollout its own advantage, or masks it.
//
// A shared turn gets the weight and the ω-mean of the rollouts that have not masked it; see [Credit.TurnWeights]. A
// rollout whose turns are all masked gives its weight to the others. Equal rewards can have advantages here, so a tree
// has zero variance only if all its advantages are 0 too.
type TurnFunc struct {
	// Name is the name of the estimator, which its method ID returns.
	Name string
	// Advantages returns, for each leaf, one advantage for each turn along its Branch. Nil masks a turn, or the whole
	// rollout. The last node of a Branch has the same index as in the [Tree]. The other nodes can be parts of edges.
	Advantages func(leaves []Leaf, nodes []Node) ([][]*float64, error)
}

// ID returns the name of the estimator.
func (m TurnFunc) ID() string { return m.Name }

// Validate reports a missing name or function.
func (m TurnFunc) Validate() error {
	if m.Name == "" || m.Advantages == nil {
		return errors.New("a method of your own needs a name and a function")
	}
	return nil
}

// pathNode identifies a node on the path of one rollout. The rollout is named by its leaf.
type pathNode struct{ leaf, node int }

func (m TurnFunc) apply(t *compressed, _ Options) applied {
	leaves := t.ownLeaves()
	if len(leaves) == 0 {
		return applied{}
	}
	lists, err := m.Advantages(slices.Clone(leaves), slices.Clone(t.nodes))
	if err != nil {
		return applied{err: err}
	}
	if len(lists) != len(leaves) {
		return applied{err: fmt.Errorf("%d lists of advantages for %d leaves", len(lists), len(leaves))}
	}
	out := applied{masked: map[pathNode]bool{}}
	for i, l := range leaves {
		list := lists[i]
		row := l.Same(0)
		turns := 0
		for at, n := range l.Branch {
			hasTurn := t.nodes[n].Turns > 0
			if hasTurn && turns < len(list) && list[turns] != nil {
				row[at] = *list[turns]
			} else if hasTurn || list == nil {
				out.masked[pathNode{t.origin(t.leaves[i]), n}] = true
			}
			turns += t.nodes[n].Turns
		}
		if list != nil && len(list) != turns {
			return applied{err: fmt.Errorf("%d advantages for leaf %d, which has %d turns", len(list), i, turns)}
		}
		out.rows = append(out.rows, row)
	}
	return out
}

// skipMasked takes the rollouts whose own turns are all masked out of the weights. So the other 7 of a group of 8
// keep the weight 1, as they do beside a rollout that [Options.Overlong] masks.
func (c *Credit) skipMasked(t comparison, masked map[pathNode]bool) {
	if len(masked) == 0 {
		return
	}
	for _, l := range t.leaves {
		leaf := t.origin(l)
		masks, trains := false, false
		for n := leaf; n != t.start; n = t.nodes[n].Parent {
			masks = masks || masked[pathNode{leaf, n}]
			trains = trains || t.nodes[n].Turns > 0 && !masked[pathNode{leaf, n}]
		}
		if !masks || trains || t.edges[l].trained == 0 {
			continue
		}
		c.parts[leaf].Skipped = true
		for at := l; at != NoParent; at = t.edges[at].parent {
			t.edges[at].trained--
		}
	}
	t.divide()
}

// leastAdvantage is the smallest advantage that does not count as 0. It is above the rounding error of (R − mean)/(std
// + 1e-6) if all rewards are 0.1, or 100.1.
const leastAdvantage = 1e-6

// settleSpread decides again whether a tree has zero variance and is dropped, from the advantages that a
// [TurnFunc] has given.
func (c *Credit) settleSpread(o Options) {
	teaches := slices.ContainsFunc(c.rows, func(r row) bool {
		return slices.ContainsFunc(r.advantages, func(a float64) bool { return !(math.Abs(a) < leastAdvantage) })
	})
	// A group with equal rewards is kept if it has advantages: all rollouts can win, and the estimator can still prefer
	// the moves of the quick ones. But with DropBy, the user has named the value that decides.
	if teaches && o.DropBy == "" {
		c.Dropped = false
	}
	c.ZeroSpread = c.Dropped || c.ZeroSpread && !teaches
	if c.Dropped {
		c.rows = nil
	}
}

// TurnWeights returns the weight of each turn of an edge, in the place of the one weight of [Credit.Turns]. A turn
// with the weight 0 must not be trained. It returns nil unless a [TurnFunc] has masked a turn of the tree, or has
// never seen this edge because its branch has no reward.
func (c *Credit) TurnWeights(node int) (weights []float64) {
	unseen := c.byTurn && c.isUnscoredBranch(node)
	if len(c.masked) == 0 && !unseen {
		return nil
	}
	for at := node; at == node || at >= len(c.Nodes); at = c.tree.Nodes[at].Parent {
		weight := c.parts[at].Omega * float64(c.weight)
		weights = append(weights, slices.Repeat([]float64{weight}, c.tree.Nodes[at].Turns)...)
	}
	slices.Reverse(weights)
	return weights
}

// isUnscoredBranch reports whether a node has no reward below it, and follows a turn that is trained. Its
// sequence has the advantages of that turn, so a trainer takes it. Its own tokens would then count in a
// KL term and in a mean over tokens.
func (c *Credit) isUnscoredBranch(node int) bool {
	if c.parts[node].Leaves > 0 {
		return false
	}
	for at := node; at != NoParent; at = c.tree.Nodes[at].Parent {
		if c.parts[at].Advantage != nil {
			return true
		}
	}
	return false
}

// noteShares records each rollout's share ω_ℓ/ω_e in the weight of each of its turns. Advantages for single tokens are
// then averaged over a shared turn in the same way as advantages for turns.
func (c *Credit) noteShares() {
	all := make(map[int][]float64, len(c.rows))
	for _, r := range c.rows {
		for _, n := range r.branch {
			leaf := r.branch[len(r.branch)-1]
			share := 0.0
			if r.omega > 0 && !c.masked[pathNode{leaf, n}] {
				share = r.omega / c.parts[n].Omega
			}
			for range c.tree.Nodes[n].Turns {
				all[leaf] = append(all[leaf], share)
			}
		}
	}
	c.Shares = all
}
