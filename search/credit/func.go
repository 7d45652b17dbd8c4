package credit

import (
	"errors"
	"fmt"
	"slices"

	"focus/rollout"
)

// Leaf is a scored rollout, as a [Func] gets it.
type Leaf struct {
	// Branch has the nodes from below the root to the leaf.
	Branch []int
	// Outcome is the reward of the leaf plus the rewards of the edges on its
	// path, without discount.
	Outcome float64
	// Subtree is that of the [Node]. Probe says that the rollout is not trained,
	// so its advantages are not used.
	Subtree int
	Probe   bool
	// End is the rollout. End.Episode() has its replies, and End.Turns() the turns that a [TurnFunc] gives numbers to.
	// Do not change it. It is nil only in a [Tree] that you have filled without [Node].End.
	End *rollout.State `json:"-"`
}

// Same returns the same advantage for every node of the rollout.
func (l Leaf) Same(a float64) []float64 { return slices.Repeat([]float64{a}, len(l.Branch)) }

// Func is a method of your own. The options apply to it as to any other method:
// masks, weights and values.
//
// To keep invariant 3, give the same number to all nodes between two branches,
// and do not count nodes.
type Func struct {
	// Name is its ID. It is written to the files, so include the parameters.
	Name string
	// Advantages returns for each leaf one number for each node of its Branch,
	// or nil if the leaf gets no advantage. It must be pure and safe for
	// concurrent use.
	Advantages func(leaves []Leaf, nodes []Node) [][]float64
}

// ID returns the name.
func (m Func) ID() string { return m.Name }

// Validate reports a missing name or function.
func (m Func) Validate() error {
	if m.Name == "" || m.Advantages == nil {
		return errors.New("a method of your own needs a name and a function")
	}
	return nil
}

// ownLeaves returns the leaves as a user's method gets them.
func (t *compressed) ownLeaves() []Leaf {
	outcomes, leaves := t.outcomes(), make([]Leaf, len(t.leaves))
	for i, l := range t.leaves {
		end := t.nodes[t.origin(l)]
		leaves[i] = Leaf{Outcome: outcomes[i], Subtree: end.Subtree, Probe: end.Probe, End: end.End}
		for _, k := range t.path(l) {
			leaves[i].Branch = append(leaves[i].Branch, t.edges[k].run...)
		}
	}
	return leaves
}

func (m Func) apply(t *compressed, _ Options) applied {
	leaves := t.ownLeaves()
	rows := m.Advantages(slices.Clone(leaves), slices.Clone(t.nodes))
	if len(rows) != len(leaves) {
		return applied{err: fmt.Errorf("%d lists of advantages for %d leaves", len(rows), len(leaves))}
	}
	for i, row := range rows {
		if row != nil && len(row) != len(leaves[i].Branch) {
			return applied{err: fmt.Errorf("%d advantages for leaf %d, whose branch has %d nodes", len(row), i, len(leaves[i].Branch))}
		}
	}
	return applied{rows: rows}
}
