package job

import (
	"context"

	"focus/internal/ctxsync"
	"focus/policy"
	"focus/rollout"
)

// Pausable returns a policy that has the ability Pause. If p lacks that ability, a pause holds back new requests and
// waits for the running ones to end.
func Pausable(p policy.Policy) policy.Policy {
	if p.Abilities().Pause != nil {
		return p
	}
	return gatedPolicy{p, ctxsync.NewGate()}
}

type gatedPolicy struct {
	policy.Policy
	gate ctxsync.Gate
}

func (p gatedPolicy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (c rollout.Completion, err error) {
	err = p.gate.Pass(ctx, func() error {
		c, err = p.Policy.Generate(ctx, prompt, sp)
		return err
	})
	return c, err
}

func (p gatedPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Pause = func(ctx context.Context) (func(), error) { return p.gate.Open, p.gate.Shut(ctx) }
	if score := can.Score; score != nil {
		can.Score = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) (out []float32, err error) {
			err = p.gate.Pass(ctx, func() error {
				out, err = score(ctx, prefix, ids)
				return err
			})
			return out, err
		}
	}
	if score := can.ScoreTop; score != nil {
		can.ScoreTop = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, top int) (out policy.Scores, err error) {
			err = p.gate.Pass(ctx, func() error {
				out, err = score(ctx, prefix, ids, top)
				return err
			})
			return out, err
		}
	}
	return can
}
