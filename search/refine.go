package search

import "errors"

// ValueRefinement plays the next rollout where it is expected to reduce the
// variance of the root's value most, for its cost. Take a node with k children
// whose values have the variance s², and let ω be the product of 1/k over the
// nodes above. One more child reduces the variance by
//
//	gain = m·ω²·s²·(1/k − 1/(k+1)) = m·ω²·s² / (k(k+1))
//
// If all children are ended rollouts with returns from 0 to 1, or there is only
// one child, s² is p(1−p) with p = (Σ+½)/(k+1), the mean under a Beta(½,½)
// prior. Otherwise it is the sample variance. The cost is the mean number of
// tokens that rollouts took from the node, plus the cost of the replay.
//
// It uses outcomes, so its values are biased: see [Traits]. It is VIP (arXiv
// 2602.01601) within the tree of one task.
type ValueRefinement struct {
	// Roots is the number of rollouts that are run first. Default 4.
	Roots int `yaml:"roots"`
	// Leaves is the number of all rollouts, those of Roots included. Default 16.
	Leaves int `yaml:"leaves"`
	// Mass says how important the value of a node is. one: all nodes are equally
	// important. tokens: a node counts by the sampled tokens of the edges that begin or
	// end at it, because their advantages use its value. Default one.
	Mass Mass `yaml:"mass"`
	// ReplayTokens is the cost of repeating a tool call to rebuild the
	// environment, in sampled tokens. Default 50. The default is a guess: measure your
	// tools.
	ReplayTokens int `yaml:"replay_tokens"`
	// Probes says that only the first Roots rollouts are trained. The others only estimate values, and nothing
	// continues from them. Default false.
	Probes bool `yaml:"probes"`
}

// Mass says how important the value of a node is.
type Mass string

const (
	MassOne    Mass = "one"
	MassTokens Mass = "tokens"
)

// DefaultValueRefinement has as many leaves as [DefaultPUCT].
func DefaultValueRefinement() ValueRefinement {
	return ValueRefinement{Roots: 4, Leaves: 16, Mass: MassOne, ReplayTokens: 50}
}

// Validate reports every field out of range.
func (c ValueRefinement) Validate() error {
	return errors.Join(
		atLeast(map[string]bound{"roots": {c.Roots, 1}, "leaves": {c.Leaves, max(1, c.Roots)}, "replay_tokens": {c.ReplayTokens, 0}}),
		limited("leaves", c.Leaves),
		oneOf("mass", c.Mass, MassOne, MassTokens),
	)
}

// Strategy returns a pass for the roots and one that refines.
func (c ValueRefinement) Strategy() Strategy {
	trained := c.Leaves
	if c.Probes {
		trained = c.Roots
	}
	return Strategy{Name: "value-refinement", Credit: "td", Rollouts: c.Leaves, PlannedRollouts: trained, Passes: []Pass{
		{Allocator: Roots{Count: c.Roots, Keep: true}},
		{Allocator: marginalMSE{c}, Gate: Gate{InFlight: refineInFlight}},
	}}
}

// refineInFlight is the default number of refining rollouts that run at once.
const refineInFlight = 4

// marginalMSE is the allocator of [ValueRefinement].
type marginalMSE struct{ ValueRefinement }

// Name returns "marginal-mse".
func (marginalMSE) Name() string { return "marginal-mse" }

// Traits says that it continues inner nodes and uses returns.
func (marginalMSE) Traits() Traits {
	return Traits{OutcomeAdaptive: true, Inner: true, Hindsight: true}
}

// Open starts a pass with the nodes that the tree already has.
func (c marginalMSE) Open(v *View) Selector {
	s := &refineSelector{ValueRefinement: c.ValueRefinement, view: v, left: c.Leaves - c.Roots}
	var ends []*Node
	for n := range v.Tree().Nodes() {
		s.add(n)
		if len(n.children) == 0 {
			ends = append(ends, n)
		}
	}
	for _, n := range ends {
		s.finished(n)
	}
	return s
}
