package group

import (
	"focus/internal/batch/convert"
	"focus/search"
)

// Converter gives a searched tree its advantages, and its method Convert returns the input of [focus/dataset.Build].
// [Player.Rows] fills one for you. Only the field Estimate is required.
type Converter = convert.Converter

// FoldRules are the process rewards of FoldGRPO (arXiv 2510.11967) that need no second model. They are Q in
// [focus/search/credit.FoldShape]. All rules that apply to a turn are added.
type FoldRules = convert.FoldRules

// DefaultFoldRules returns the rules of a job that has no keys for them.
func DefaultFoldRules() FoldRules { return convert.DefaultFoldRules() }

// RootWeight returns the weight of a tree's root, [focus/search/credit.Tree].Planned, from the planned size of a
// strategy. It returns 0 if the strategy does not tell its size.
func RootWeight(s search.Strategy) int { return convert.RootWeight(s) }
