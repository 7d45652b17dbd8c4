package credit

import (
	"errors"
	"fmt"
	"math"
)

// Weighting says how much a child counts in the value of its parent.
type Weighting string

const (
	// ChildMean is ω(c|p) = 1/k_p. It is unbiased even if the search expands a
	// child more or less because of its state (SPO, TreeRPO).
	ChildMean Weighting = "child-mean"
	// LeafMean is ω(c|p) = |L(c)|/|L(p)| (TreeRL, TreePO, Tree-GRPO).
	LeafMean Weighting = "leaf-mean"
)

// Options are choices that published implementations make differently, often
// without saying so. A zero field does not mean its default: start from
// [DefaultOptions].
type Options struct {
	// Weighting says how much a child counts in the value of its parent. child-mean: all
	// children count the same. leaf-mean: a child counts as often as it has rollouts.
	// Default child-mean.
	Weighting Weighting `yaml:"value" json:"value"`
	// Gamma is the discount for each fork of a tree, above 0 and at most 1. It does not count turns.
	// Only td, gae and shrunk use it. Default 1.
	Gamma float64 `yaml:"gamma" json:"gamma"`
	// DDof says how a standard deviation is computed. 1: the squares are divided by n −
	// 1, as torch and verl do. 0: they are divided by n, as numpy does. Default 1.
	DDof int `yaml:"ddof" json:"ddof"`
	// Eps is the small number that is added to a standard deviation before dividing by
	// it. Default 1e-6.
	Eps float64 `yaml:"eps" json:"eps"`
	// Singleton is the advantage of a rollout if no other rollout of its task has a
	// reward. zero: 0. raw: its reward, as verl does. drop: none, so it is not trained.
	// Default zero.
	Singleton Singleton `yaml:"singleton" json:"singleton"`
	// DropZeroSpread leaves out the training sequences of a task if all its rollouts got the same reward (dynamic
	// sampling of DAPO, arXiv 2503.14476). Default false.
	DropZeroSpread bool `yaml:"drop_zero_spread" json:"drop_zero_spread"`
	// DropBy names the value that `drop_zero_spread` compares: one reward, a key that a
	// reward returns beside its score, such as acc, or `return` for the reward with all
	// penalties. Default: the reward before the penalties for length and folds.
	DropBy string `yaml:"drop_by,omitempty" json:"drop_by,omitempty"`
	// Overlong is the rule for rollouts that were cut off: score uses the reward of the
	// environment, mask leaves them out, and soft subtracts a penalty by length from
	// every rollout. Default score.
	Overlong Overlong `yaml:"overlong" json:"overlong"`
	// Soft sets the penalty by length that is used if Overlong is soft.
	Soft SoftOverlong `yaml:"soft_overlong" json:"soft_overlong"`
}

// DefaultOptions has child-mean, γ 1, ddof 1, eps 1e-6 and singleton zero. It
// drops nothing, and rollouts that were cut off keep their score.
func DefaultOptions() Options {
	return Options{
		Weighting: ChildMean, Gamma: 1, DDof: 1, Eps: 1e-6, Singleton: SingletonZero,
		Overlong: OverlongScore, Soft: DefaultSoftOverlong(),
	}
}

// Validate reports every option out of range.
func (o Options) Validate() error {
	var errs []error
	if o.Weighting != ChildMean && o.Weighting != LeafMean {
		errs = append(errs, fmt.Errorf("value: %q, must be child-mean or leaf-mean", o.Weighting))
	}
	if !(o.Gamma > 0 && o.Gamma <= 1) {
		errs = append(errs, fmt.Errorf("gamma: %v, must be above 0 and at most 1", o.Gamma))
	}
	if o.DropBy != "" && !o.DropZeroSpread {
		errs = append(errs, errors.New("drop_by: is only for drop_zero_spread: set that too, or remove it"))
	}
	errs = append(errs, o.Overlong.Validate())
	if o.Overlong == OverlongSoft {
		if err := o.Soft.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("soft_overlong.%w", err))
		}
	}
	if o.DDof != 0 && o.DDof != 1 {
		errs = append(errs, fmt.Errorf("ddof: %d, must be 0 or 1", o.DDof))
	}
	if !(o.Eps >= 0) || math.IsInf(o.Eps, 1) {
		errs = append(errs, fmt.Errorf("eps: %v, must be a number of at least 0", o.Eps))
	}
	if o.Singleton != SingletonZero && o.Singleton != SingletonRaw && o.Singleton != SingletonDrop {
		errs = append(errs, fmt.Errorf("singleton: %q, must be zero, raw or drop", o.Singleton))
	}
	return errors.Join(errs...)
}
