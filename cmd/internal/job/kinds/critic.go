package kinds

import (
	"errors"

	"focus/cmd/internal/job"
	"focus/search/credit"
)

// criticKind is the advantage estimator of a job whose trainer has a critic.
var criticKind = job.Kind{
	Name:       "critic",
	Doc:        "the return itself, for a trainer whose critic gives the baseline (PPO); keeps groups of one",
	PerRollout: true, LearnsFromEqualRewards: true, ForCritic: true,
}

type criticConfig struct {
	credit.Options `yaml:",inline"`
}

func (c criticConfig) Validate() error {
	errs := []error{c.Options.Validate()}
	if c.DropZeroSpread {
		errs = append(errs, errors.New("drop_zero_spread: a critic also learns from equal rewards, and dropping them would bias its values: remove it"))
	}
	if c.Singleton == credit.SingletonDrop {
		errs = append(errs, errors.New("singleton: a critic trains a group of one like any other: remove it"))
	}
	if c.Overlong == credit.OverlongSoft {
		errs = append(errs, errors.New("overlong: the penalty of soft is not in the return that a critic learns: subtract it in your reward"))
	}
	if c.Gamma != 1 {
		errs = append(errs, errors.New("gamma: a critic cannot discount across folds: remove it"))
	}
	return errors.Join(errs...)
}

// critic returns an estimator without a baseline. The trainer computes its advantages from the column `return`.
func critic(_ job.Deps, c criticConfig) (job.Estimator, error) {
	returns := credit.Func{Name: criticKind.Name, Advantages: func(leaves []credit.Leaf, _ []credit.Node) (rows [][]float64) {
		for _, l := range leaves {
			rows = append(rows, l.Same(l.Outcome))
		}
		return rows
	}}
	e := credit.Estimator{Method: returns, Options: c.Options}
	estimate := func(tree credit.Tree) (*credit.Credit, error) {
		found, err := e.Estimate(tree)
		if err != nil {
			return nil, err
		}
		// A return is compared with the critic's value, so a group with equal returns has a gradient too.
		found.ZeroSpread = false
		return found, nil
	}
	// Method stays nil, because `combine` must not add it: the trainer would not read the other terms.
	return job.Estimator{ID: e.ID(), Options: &e.Options, Estimate: estimate}, nil
}
