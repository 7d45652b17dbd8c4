package wiring

import (
	"context"

	"focus/internal/batch/engine"
	"focus/internal/batch/shaping"
	"focus/rollout"
	"focus/search/credit"
	"focus/search/value"
)

// DefaultCredit names the advantage estimator of a job if neither the job nor its search names one. Its gradient is
// unbiased for groups. grpo's is not: its division can make a length penalty of 0.01 outweigh a success.
const DefaultCredit = "rloo"

// MethodNamed returns the built-in method that a job file or [focus/search.Strategy].Credit names, with its defaults.
// The result is nil for any other name.
func MethodNamed(name string) credit.Method {
	return map[string]credit.Method{
		"grpo":         credit.Chain{Base: credit.BaseGRPO},
		"drgrpo":       credit.Chain{Base: credit.BaseDrGRPO},
		"rloo":         credit.Chain{Base: credit.BaseRLOO},
		"broadcast":    credit.Broadcast{Base: credit.BaseGRPO},
		"redistribute": credit.Redistribute{Base: credit.BaseGRPO},
		"tree-grpo":    credit.TreeGRPO{Form: credit.TreeGRPOSum},
		"subgroup":     credit.Subgroup{Form: credit.SubgroupAvg},
		"td":           credit.TD{Form: credit.TDLOO},
		"pairs":        credit.Pairs{},
		"gae":          credit.GAE{Lambda: 0.95},
		"treerl":       credit.TreeRL{},
		"shrunk":       credit.Shrunk{Kappa: 1},
		"fold":         credit.DefaultFoldShape(),
	}[name]
}

// Complete returns an estimator with the defaults of a job file, and the rules for folds that it needs, or nil.
func Complete(e credit.Estimator) (credit.Estimator, *shaping.FoldRules) {
	if e.Options == (credit.Options{}) {
		e.Options = credit.DefaultOptions()
	}
	// Without rules no turn has a penalty, and FoldGRPO would be plain GRPO.
	if e.Abilities().ReadsShaping {
		return e, new(shaping.DefaultFoldRules())
	}
	return e, nil
}

// EstimatorParams is [focus/dataset.Metadata].EstimatorParams.
type EstimatorParams struct {
	ID      string             `json:"id,omitempty"`
	Options *credit.Options    `json:"options,omitempty"`
	Fold    *shaping.FoldRules `json:"fold,omitempty"`
}

// Values returns the value model of a Go function. Its values are not logged, because nothing can tell whether a later
// run has the same function.
func Values(f value.Func) *engine.Values {
	ask := func(ctx context.Context, _ engine.Access, _ *rollout.State, path []rollout.State) ([]*float64, error) {
		return f.Values(ctx, path)
	}
	return &engine.Values{Ask: ask, EveryNode: true, ReadsPictures: true}
}
