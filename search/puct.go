package search

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// PUCT is Monte Carlo tree search over checkpoints. A simulation walks down
// from the root to a node that may have one more child, and plays from there.
// The rules for the way down use the mean return Q of a child, its visits N,
// its simulations in flight O, its prior P, and N_p and O_p of its parent:
//
//	puct   Q + c·P·√(N_p+O_p) / (1+N+O)
//	uct    Q + c·√(ln(N_p+O_p) / (N+O))
//
// WU-UCT (arXiv 1810.11755) counts O only in the second term. A virtual loss
// also lowers Q. Both are removed when the simulation has a result.
//
// One choice costs the depth of the tree times the width of its nodes.
type PUCT struct {
	// Simulations is the number of simulations for each tree. Default 16.
	Simulations int `yaml:"simulations"`
	// Rule is the formula that chooses the next child: puct or uct. Default puct.
	Rule Rule `yaml:"rule"`
	// C is the weight of exploration: the higher it is, the more children with few
	// visits are chosen. Default 1, which suits returns from 0 to 1.
	C float64 `yaml:"c"`
	// Prior is the prior probability of a child, for rule puct. uniform: all children
	// have the same. policy: computed from the mean logprob of the edge, if all siblings
	// have logprobs. Default uniform.
	Prior Prior `yaml:"prior"`
	// Unobserved says how simulations that are still running count. wu: as visits
	// without a return (WU-UCT). virtual_loss: as visits with the return `loss`. Default
	// wu.
	Unobserved Unobserved `yaml:"unobserved"`
	// Loss is the return that a running simulation counts with, if `unobserved` is
	// virtual_loss. Default 0.
	Loss float64 `yaml:"loss"`
	// Widen is the factor in the limit of a node's children, ⌈Widen·(N+O)^Alpha⌉, where
	// N+O counts its finished and running visits. Default 2.
	Widen float64 `yaml:"widen"`
	// Alpha is the exponent in the limit of a node's children, ⌈Widen·(N+O)^Alpha⌉,
	// where N+O counts its finished and running visits. With 0 the limit never changes.
	// Default 0.5.
	Alpha float64 `yaml:"alpha"`
	// Step is the number of turns or segments of a simulation. Default 0: it goes to the end of the rollout and makes a
	// node at each branch point. A number above 0 needs a value model, because most simulations then have no return.
	Step int `yaml:"step"`
}

// Rule is the formula that chooses a child.
type Rule string

// Prior is how good a child seems before it is tried.
type Prior string

// Unobserved says how simulations in flight count.
type Unobserved string

const (
	RulePUCT          Rule       = "puct"
	RuleUCT           Rule       = "uct"
	PriorUniform      Prior      = "uniform"
	PriorPolicy       Prior      = "policy"
	UnobservedWU      Unobserved = "wu"
	UnobservedVirtual Unobserved = "virtual_loss"
)

// DefaultPUCT plays each simulation to the end of the rollout.
func DefaultPUCT() PUCT {
	return PUCT{Simulations: 16, Rule: RulePUCT, C: 1, Prior: PriorUniform, Unobserved: UnobservedWU, Widen: 2, Alpha: 0.5}
}

// Validate reports every field out of range.
func (c PUCT) Validate() error {
	finite := func(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }
	errs := []error{
		atLeast(map[string]bound{"simulations": {c.Simulations, 1}, "step": {c.Step, 0}}),
		oneOf("rule", c.Rule, RulePUCT, RuleUCT), oneOf("prior", c.Prior, PriorUniform, PriorPolicy),
		oneOf("unobserved", c.Unobserved, UnobservedWU, UnobservedVirtual),
	}
	bad := func(wrong bool, format string, args ...any) {
		if wrong {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	bad(c.Simulations > maxGroup, "simulations is %d, must be at most %d", c.Simulations, maxGroup)
	bad(!(c.C >= 0) || !finite(c.C), "c is %v, must be at least 0", c.C)
	bad(!finite(c.Loss), "loss is %v, must be a number", c.Loss)
	bad(!(c.Widen > 0) || !finite(c.Widen), "widen is %v, must be above 0", c.Widen)
	bad(!(c.Alpha >= 0 && c.Alpha <= 1), "alpha is %v, must be from 0 to 1", c.Alpha)
	bad(c.Rule == RuleUCT && c.Prior == PriorPolicy, "prior is %s, but rule uct has no prior", c.Prior)
	bad(c.Unobserved == UnobservedWU && c.Loss != 0, "loss is %v, but unobserved %s has no loss", c.Loss, c.Unobserved)
	return errors.Join(errs...)
}

func oneOf[T ~string](key string, v T, of ...T) error {
	if slices.Contains(of, v) {
		return nil
	}
	names := make([]string, len(of))
	for i, o := range of {
		names[i] = string(o)
	}
	return fmt.Errorf("%s is %q, must be one of %s", key, v, strings.Join(names, ", "))
}

// puctGate is the default gate. With more simulations at once, each knows fewer
// results. Without a limit on the width, choices in large trees are slow.
var puctGate = Gate{InFlight: 4, Width: 32}

// Strategy returns one pass.
func (c PUCT) Strategy() Strategy {
	s := Strategy{Name: "puct", Credit: "td", PlannedRollouts: c.Simulations, Passes: []Pass{{Allocator: treePolicy{c}, Gate: puctGate}}}
	if c.Step == 0 {
		s.Rollouts = c.Simulations
	}
	return s
}

// treePolicy is the allocator of [PUCT].
type treePolicy struct{ PUCT }

// Name returns the rule.
func (c treePolicy) Name() string { return string(c.Rule) }

// Traits says that it continues inner nodes and uses returns. With steps it
// needs a value model.
func (c treePolicy) Traits() Traits {
	return Traits{OutcomeAdaptive: true, Inner: true, Hindsight: true, Values: c.Step > 0, Logprobs: c.Prior == PriorPolicy}
}

// arm has the numbers of a child and its parent that the rules use.
type arm struct {
	returns                float64 // sum over scored
	scored, visits, flying int
	prior                  float64
	above, parentFlying    int
	parentMean             float64 // replaces Q of a child without returns
}

// score returns the value of the rule for a child.
func (c PUCT) score(a arm) float64 {
	q, n := a.parentMean, float64(a.scored)
	if a.scored > 0 {
		q = a.returns / n
	}
	if o := float64(a.flying); c.Unobserved == UnobservedVirtual && o > 0 {
		q = (a.returns + o*c.Loss) / (n + o)
	}
	here, above := float64(a.visits+a.flying), float64(a.above+a.parentFlying)
	if c.Rule == RuleUCT {
		return q + c.C*math.Sqrt(math.Log(above)/here)
	}
	return q + c.C*a.prior*math.Sqrt(above)/(1+here)
}
