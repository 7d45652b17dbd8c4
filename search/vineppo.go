package search

import "errors"

// VinePPO estimates the value of every step of a few rollouts (chains) with
// more rollouts from that step (probes), which are not trained (arXiv
// 2410.01679). It uses no outcomes to choose.
//
// Two things differ from the paper. The value of a step also counts the chain
// itself, not only the probes. The value of the task is the mean over the
// chains, without probes. examples/methods/vineppo.py follows the authors in
// both.
type VinePPO struct {
	// Chains is the number of trained rollouts. Default 8, as in the paper.
	Chains int `yaml:"chains"`
	// Probes is the number of probes from each node: untrained rollouts that estimate its value, K in the paper.
	// Default 9.
	Probes int `yaml:"probes"`
	// Steps is the number of turns or segments of a trained rollout that get probes, from the first one. Those after
	// them are one edge. Default 25.
	Steps int `yaml:"steps"`
}

// DefaultVinePPO has the values of the paper's code.
func DefaultVinePPO() VinePPO { return VinePPO{Chains: 8, Probes: 9, Steps: 25} }

// Validate reports every field out of range.
func (c VinePPO) Validate() error {
	return errors.Join(
		atLeast(map[string]bound{"chains": {c.Chains, 1}, "probes": {c.Probes, 1}, "steps": {c.Steps, 1}}),
		limited("chains × probes", c.Chains, c.Probes),
	)
}

// Strategy returns a pass for the chains and one for the probes.
func (c VinePPO) Strategy() Strategy {
	return Strategy{Name: "vineppo", Credit: "td", PlaysToEnd: true, Passes: []Pass{
		{Allocator: Roots{Count: c.Chains, Keep: true}},
		{Allocator: Probes{PerNode: c.Probes, PerChain: c.Steps}},
	}}
}

// Probes plays rollouts that only estimate values, from the checkpoints that
// the tree has when the pass begins.
type Probes struct {
	// PerNode is the number of probes from each checkpoint; at least 1.
	PerNode int
	// PerChain is the number of checkpoints of a chain that get probes, from the
	// first one; at least 1.
	PerChain int
}

// Name returns "probes".
func (Probes) Name() string { return "probes" }

// Traits says that it continues inner nodes and uses nothing to choose.
func (Probes) Traits() Traits { return Traits{Inner: true} }

// Open queues all probes of the pass.
func (a Probes) Open(v *View) Selector {
	out := &queue{view: v}
	for _, chain := range v.Tree().Subtrees() {
		left := a.PerChain
		for _, id := range chain {
			if left == 0 {
				break
			}
			if !v.Room(v.Tree().Node(id)) {
				continue
			}
			left--
			out.add(Pick{From: id, Probe: true}, a.PerNode)
		}
	}
	return out
}
