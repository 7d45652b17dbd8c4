// Package shaping has the keys of a job for the rewards of single turns. Package convert computes them.
package shaping

import (
	"fmt"
	"math"

	"focus/internal/batch/convert"
)

// FoldRules are the process rewards of FoldGRPO (arXiv 2510.11967) that need no second model to
// score them. They are Q in [credit.FoldShape]. If several rules apply to a turn, they are added.
// A rule with 0 is not used.
type FoldRules struct {
	// FailedCall is added to the reward of a turn if its tool call could not be read or
	// failed. Default −1.
	FailedCall float64 `yaml:"failed_call" json:"failed_call"`
	// RejectedFold is added to the reward of a fold turn if its summary was refused. The
	// context manager also subtracts its own penalty from the reward. Default −1.
	RejectedFold float64 `yaml:"rejected_fold" json:"rejected_fold"`
	// Unfolded is added to the reward of a task turn if its prompt is longer than
	// UnfoldedTokens, the rollout goes on and the context is not folded. Default −1. The
	// paper uses −1 too, because there the model decides when to fold. Use 0 if a
	// trigger decides. The authors also punish the earlier turns of a main thread that has
	// grown too long, as examples/methods/fold_grpo.py does.
	Unfolded float64 `yaml:"unfolded" json:"unfolded"`
	// UnfoldedTokens is the prompt length, in tokens, above which `unfolded` applies.
	// The paper uses half of the context length. Default 0: `unfolded` never applies.
	UnfoldedTokens int `yaml:"unfolded_tokens" json:"unfolded_tokens"`
	// NeverFolded is added to the reward of a task turn if no rollout through it ever
	// folded its context. Default 0. The paper uses −1, because its tasks cannot be
	// solved without a fold.
	NeverFolded float64 `yaml:"never_folded" json:"never_folded"`
}

// DefaultFoldRules returns the defaults of the fields.
func DefaultFoldRules() FoldRules { return FoldRules(convert.DefaultFoldRules()) }

// Validate reports every field that is not a finite number.
func (r FoldRules) Validate() error {
	for _, f := range []struct {
		key string
		q   float64
	}{{"failed_call", r.FailedCall}, {"rejected_fold", r.RejectedFold}, {"unfolded", r.Unfolded}, {"never_folded", r.NeverFolded}} {
		if math.IsNaN(f.q) || math.IsInf(f.q, 0) {
			return fmt.Errorf("%s: %v, must be a number", f.key, f.q)
		}
	}
	if r.UnfoldedTokens < 0 {
		return fmt.Errorf("unfolded_tokens: %d, must be at least 0", r.UnfoldedTokens)
	}
	return nil
}
