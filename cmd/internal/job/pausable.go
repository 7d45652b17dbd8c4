package job

import (
	"context"

	"focus/internal/host/ctxsync"
	"focus/internal/host/pausetime"
	"focus/policy"
	"focus/rollout"
)

// Pausable returns a policy that has the abilities Pause and PausedTime. If p lacks the first, a pause holds back new
// requests and waits for the running ones to end.
func Pausable(p policy.Policy) policy.Policy {
	switch can := p.Abilities(); {
	case can.Pause == nil:
		return gatedPolicy{p, ctxsync.NewGate(), new(pausetime.Clock)}
	case can.PausedTime == nil:
		return timedPolicy{p, new(pausetime.Clock)}
	}
	return p
}

// timedPolicy measures the pauses of a policy that does not do so itself.
type timedPolicy struct {
	policy.Policy
	clock *pausetime.Clock
}

func (p timedPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	pause := can.Pause
	can.PausedTime = p.clock.Total
	can.Pause = func(ctx context.Context) (func(), error) {
		resume, err := pause(ctx)
		if err != nil {
			return nil, err
		}
		// The clock starts only now, because the pause may have needed a time limit to end a request that hangs.
		p.clock.Begin()
		return func() {
			resume()
			p.clock.End()
		}, nil
	}
	return can
}

type gatedPolicy struct {
	policy.Policy
	gate  ctxsync.Gate
	clock *pausetime.Clock
}

func (p gatedPolicy) pause(ctx context.Context) (resume func(), err error) {
	p.clock.Begin()
	if err := p.gate.Shut(ctx); err != nil {
		p.clock.End()
		return nil, err
	}
	return func() {
		p.clock.End()
		p.gate.Open()
	}, nil
}

// outsidePause waits until there is no pause, and calls send.
func (p gatedPolicy) outsidePause(ctx context.Context, send func() error) error {
	return p.gate.Pass(ctx, func() error { return policy.OriginOf(ctx).Serving(send) })
}

func (p gatedPolicy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (c rollout.Completion, err error) {
	err = p.outsidePause(ctx, func() error {
		c, err = p.Policy.Generate(ctx, prompt, sp)
		return err
	})
	return c, err
}

func (p gatedPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Pause = p.pause
	can.PausedTime = p.clock.Total
	if score := can.Score; score != nil {
		can.Score = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) (out []float32, err error) {
			err = p.outsidePause(ctx, func() error {
				out, err = score(ctx, prefix, ids)
				return err
			})
			return out, err
		}
	}
	if score := can.ScoreTop; score != nil {
		can.ScoreTop = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, top int) (out policy.Scores, err error) {
			err = p.outsidePause(ctx, func() error {
				out, err = score(ctx, prefix, ids, top)
				return err
			})
			return out, err
		}
	}
	return can
}
