package kinds

import (
	"errors"

	"focus/cmd/internal/job"
	"focus/search/credit"
)

type distillConfig struct {
	credit.Options `yaml:",inline"`
}

var errDropsTeaching = errors.New("drop_zero_spread: would drop tasks for which the teacher still gives advantages: remove it")

func (c distillConfig) Validate() error {
	if c.DropZeroSpread {
		return errDropsTeaching
	}
	return c.Options.Validate()
}

// distill returns an estimator that gives only weights. The teacher adds its advantages to the rows.
func distill(_ job.Deps, c distillConfig) (job.Estimator, error) {
	zeros := credit.Func{Name: "distill", Advantages: func(leaves []credit.Leaf, _ []credit.Node) (rows [][]float64) {
		for _, l := range leaves {
			rows = append(rows, l.Same(0))
		}
		return rows
	}}
	return job.Distilling(EstimatorOf(credit.Estimator{Method: zeros, Options: c.Options}), job.Distill{Weight: 1, Only: true}), nil
}
