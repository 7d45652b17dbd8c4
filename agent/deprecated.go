package agent

import (
	contexts "focus/context"
	"focus/policy"
	"focus/rollout"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Keep the [Config] that you gave to [New].
func (a *Agent) Context() contexts.Manager { return a.cfg.Context }

// Deprecated: Keep the [Config] that you gave to [New].
func (a *Agent) MaxTokens() int { return a.cfg.MaxTokens }

// Deprecated: [Agent.Play] closes what a checkpoint does not need.
func (a *Agent) Rest(s rollout.State) rollout.State { return a.closeUnneeded(s) }

// Deprecated: Set [Expansion.Sampling].
func (a *Agent) Under(sp rollout.SamplingParams, scorer policy.Scorer) *Agent { //nolint:staticcheck // the released signature
	out := a.withSampling(sp)
	out.cfg.scorer = nil
	if scorer != nil {
		out.cfg.scorer = scorer.Score
	}
	return out
}

// Deprecated: [Agent.Play] leaves the resources of [Expansion.From] open.
func Lent(s rollout.State) rollout.State { return withoutResources(s) }
