package search

import "errors"

// Pairs plays independent rollouts, and doubles each of them at a turn that is fixed beforehand. A rollout that ends
// before that turn stays single. With its estimator, which has the same name, the gradient is unbiased.
type Pairs struct {
	// Roots is the number of rollouts that start at the root, at least 2. Default 5, which gives up to 10 rollouts.
	Roots int `yaml:"roots"`
	// Steps is the number of replies or segments that the two rollouts of a pair share. Choose about half of a usual
	// rollout. Default 4.
	Steps int `yaml:"steps"`
}

// DefaultPairs returns 5 pairs that share 4 steps. They cost about as much as a group of 8, if a rollout has 8 turns.
func DefaultPairs() Pairs { return Pairs{Roots: 5, Steps: 4} }

// Validate reports every field out of range.
func (c Pairs) Validate() error {
	return errors.Join(
		atLeast(map[string]bound{"roots": {c.Roots, 2}, "steps": {c.Steps, 1}}),
		limited("2 × roots", 2, c.Roots),
	)
}

// Strategy returns the search as an [SPOTree] with two levels, and with the estimator pairs.
func (c Pairs) Strategy() Strategy {
	s := SPOTree{Widths: []int{c.Roots, 2}, Segment: c.Steps}.Strategy()
	s.Name = "pairs"
	s.Credit = "pairs"
	return s
}
