package figures

import "slices"

// Node is a node of a stored tree.
type Node struct {
	ID, Parent int32
	// Reward is the reward of the rollout that has ended at this node, or nil. Probe says that this rollout was a
	// probe.
	Reward *float64
	Probe  bool
	// Apart says that a branch begins here which is compared apart, and Hinted that one begins with a hint.
	Apart, Hinted bool
	// Lot is the lot that the path has survived just before this node.
	Lot Lot
}

// Value is the reward that a rollout can expect at a node.
type Value struct {
	// Mean is nil if no child counts.
	Mean *float64
	// Branches counts the children in the mean, and Probes counts the children among them that lead only to probes.
	Branches, Probes int
	// Forks says that several children have a value, also those that do not count.
	Forks bool
}

// childSum adds up the values of some children. Each is one sample, however many leaves it has. Otherwise the probes of
// later steps would outvote the probes of this step.
type childSum struct {
	sum              float64
	branches, probes int
}

func (c *childSum) add(child Node, v Value) {
	c.sum += child.Lot.before(*v.Mean)
	c.branches++
	if child.Probe || v.Probes > 0 && v.Probes == v.Branches {
		c.probes++
	}
}

func (c childSum) value() Value {
	if c.branches == 0 {
		return Value{}
	}
	return Value{Mean: new(c.sum / float64(c.branches)), Branches: c.branches, Probes: c.probes}
}

// Values returns the value of each node. The root must be first, and a parent before its children.
func Values(nodes []Node) map[int32]Value {
	values := map[int32]Value{}
	children := map[int32]struct{ plain, apart, hinted childSum }{}
	for i, n := range slices.Backward(nodes) {
		own := children[n.ID]
		plain := own.plain.value()
		if n.Reward != nil {
			plain = Value{Mean: n.Reward}
		}
		shown := plain
		// A search goes back to a node because its rollout has failed, so that reward would make the value too low.
		if own.apart.branches > 0 && i > 0 {
			shown = own.apart.value()
		}
		shown.Forks = own.plain.branches+own.apart.branches+own.hinted.branches > 1
		values[n.ID] = shown
		if plain.Mean == nil {
			continue
		}
		siblings := children[n.Parent]
		switch {
		case n.Hinted:
			siblings.hinted.add(n, plain)
		case n.Apart:
			siblings.apart.add(n, plain)
		default:
			siblings.plain.add(n, plain)
		}
		children[n.Parent] = siblings
	}
	return values
}
