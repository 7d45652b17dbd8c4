package training

import (
	"context"

	"focus/internal/base/gate"
	"focus/policy"
	"focus/rollout"
)

// gated gives a policy the ability to pause. Its running replies end first.
type gated struct {
	policy.Policy
	gate gate.Gate
}

func (p gated) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (c rollout.Completion, err error) {
	err = p.gate.Pass(ctx, func() error { c, err = p.Policy.Generate(ctx, prompt, sp); return err })
	return c, err
}

func (p gated) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Pause = func(ctx context.Context) (func(), error) { return p.gate.Open, p.gate.Shut(ctx) }
	if score := can.Score; score != nil {
		can.Score = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) (out []float32, err error) {
			err = p.gate.Pass(ctx, func() error { out, err = score(ctx, prefix, ids); return err })
			return out, err
		}
	}
	return can
}
