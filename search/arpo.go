package search

import (
	"errors"
	"fmt"
	"math"
)

// ARPO branches after tool results (arXiv 2507.19849). The less sure the policy
// is after a tool result, compared with its first turn, the more likely is a
// branch. Two parts of AEPO (arXiv 2510.14545) are options: the root split, and
// a penalty for branching in consecutive rounds. It uses no outcomes.
//
// Entropies are scores divided by ln|V|, so 1 is a uniform policy. The papers
// add up the entropies of 20 ids and [FirstSurprise] takes their mean, so that
// a short reply does not look more certain. Weight and RootSplit are therefore
// 20 times as large as in the papers.
//
// It rates the reply after a tool result, so it chooses a fork with hindsight.
// The authors' code rates the reply that called the tool, and
// examples/methods/arpo.py follows that code.
type ARPO struct {
	// Size is the number of rollouts of a tree, also those that failed; M in the
	// paper. Default 16.
	Size int `yaml:"size"`
	// Roots is the number of rollouts that start at the root, N in the paper. Default 8.
	Roots int `yaml:"roots"`
	// Beam is one more than the number of branches that are tried at each tool result.
	// Default 2.
	Beam int `yaml:"beam"`
	// Branch is the probability of a branch if the entropy is the same as in the first
	// turn, p_b in the paper. Default 0.5.
	Branch float64 `yaml:"branch"`
	// Weight says how much a higher entropy raises the probability of a branch, w in the
	// paper. Default 4.
	Weight float64 `yaml:"weight"`
	// Vocabulary is the number of token ids of the model, |V| in the paper. It is not read
	// from the model, so set it: for Qwen, the default makes `weight` act 1.7 times as
	// strongly. Default 1,152, as the embedded model.
	Vocabulary int `yaml:"vocabulary"`
	// Score measures an edge. Default [FirstSurprise] of 20 ids.
	Score Uncertainty
	// Penalty lowers the probability of a branch for each round in a row that branched.
	// Default 0. AEPO uses 0.05.
	Penalty float64 `yaml:"penalty"`
	// RootSplit is β of AEPO. If it is above 0, one rollout is run first, and its
	// entropies decide how many rollouts start at the root. AEPO's 0.5 is 10 here.
	// Default 0: always Roots rollouts start there.
	RootSplit float64 `yaml:"root_split"`
}

// splitTokens is the number of ids of the first turn that the root split uses.
const splitTokens = 50

// DefaultARPO has the values of ARPO's scripts.
func DefaultARPO() ARPO {
	return ARPO{Size: 16, Roots: 8, Beam: 2, Branch: 0.5, Weight: 4, Vocabulary: 1152, Score: FirstSurprise{}}
}

// Validate reports every field out of range.
func (c ARPO) Validate() error {
	errs := []error{atLeast(map[string]bound{"size": {c.Size, 1}, "roots": {c.Roots, 1}, "beam": {c.Beam, 1}, "vocabulary": {c.Vocabulary, 2}}), limited("size", c.Size), limited("beam", c.Beam)}
	if c.Roots > c.Size {
		errs = append(errs, fmt.Errorf("roots is %d, must be at most the size, %d", c.Roots, c.Size))
	}
	if !(c.Branch >= 0 && c.Branch <= 1) {
		errs = append(errs, fmt.Errorf("branch is %v, must be from 0 to 1", c.Branch))
	}
	errs = append(errs, notNegative("weight", c.Weight), notNegative("penalty", c.Penalty), notNegative("root_split", c.RootSplit))
	if c.Score == nil {
		errs = append(errs, errors.New("score is missing"))
	}
	return errors.Join(errs...)
}

// notNegative returns an error unless v is a finite number of at least 0.
func notNegative(name string, v float64) error {
	if v >= 0 && !math.IsInf(v, 1) {
		return nil
	}
	return fmt.Errorf("%s is %v, must be at least 0", name, v)
}

// Strategy returns one pass. With a root split, a pass for the first rollout
// comes before it.
func (c ARPO) Strategy() Strategy {
	s := Strategy{Name: "arpo", Rollouts: c.Size, PlannedRollouts: c.Size}
	if c.RootSplit > 0 {
		s.Passes = append(s.Passes, Pass{Allocator: Roots{Count: 1, Keep: true}})
	}
	s.Passes = append(s.Passes, Pass{Allocator: c})
	return s
}

// Name returns "entropy_prob".
func (ARPO) Name() string { return "entropy_prob" }

// Traits says that it continues inner nodes. It uses only logprobs to choose, but those of the reply after the fork.
func (c ARPO) Traits() Traits {
	return Traits{Inner: true, Logprobs: c.Weight != 0 || c.RootSplit > 0, Hindsight: true}
}

// probability returns the probability of a branch. delta is the entropy above
// that of the first turn, and rounds the number of consecutive rounds that
// branched. It is the probability that a uniform U has (U + w·Δ)·(1 −
// penalty·rounds) ≥ 1 − p_b. Without a penalty that is p_b + w·Δ, between 0 and
// 1.
func (c ARPO) probability(delta float64, rounds int) float64 {
	left := 1 - c.Penalty*float64(rounds)
	if left <= 0 {
		return 0
	}
	return min(1, max(0, 1-((1-c.Branch)/left-c.Weight*delta)))
}

// split returns how many rollouts start at the root: ⌊M·σ(β(root − tool))⌋ + 1.
// root is the entropy of the first turn, tool the mean entropy after tool
// results.
func (c ARPO) split(root, tool float64) int {
	sigma := 1 / (1 + math.Exp(-c.RootSplit*(root-tool)))
	return min(c.Size, int(float64(c.Size)*sigma)+1)
}
