package job

import (
	"context"
	"errors"
	"time"

	"focus/internal/host/ctxsync"
	"focus/internal/host/pausetime"
	"focus/policy"
	"focus/rollout"
)

// Pausable returns a policy whose backend has Pause and PausedTime. If p does not measure its pauses, a pause holds back
// new requests and waits for the running ones to end.
func Pausable(p policy.Policy) policy.Policy {
	if p.Abilities().Control().PausedTime() != nil {
		return p
	}
	return gatedPolicy{p, ctxsync.NewGate(), new(pausetime.Clock)}
}

// PauseWithin pauses a backend, if it has a pause, during the pause that resumeOuter ends. The result ends both pauses.
// After an error, both have ended.
func PauseWithin(ctx context.Context, backend policy.Backend, resumeOuter func()) (resume func(), err error) {
	resumeInner, err := backend.Pause(ctx)
	if errors.Is(err, policy.ErrUnimplemented) {
		return resumeOuter, nil
	}
	if err != nil {
		resumeOuter()
		return nil, err
	}
	return func() {
		resumeInner()
		resumeOuter()
	}, nil
}

type gatedPolicy struct {
	policy.Policy
	gate  ctxsync.Gate
	clock *pausetime.Clock
}

// gatedBackend shuts the gate of a gatedPolicy for each pause.
type gatedBackend struct {
	policy.Backend
	gate  ctxsync.Gate
	clock *pausetime.Clock
}

func (b gatedBackend) Pause(ctx context.Context) (resume func(), err error) {
	b.clock.Begin()
	if err := b.gate.Shut(ctx); err != nil {
		b.clock.End()
		return nil, err
	}
	return PauseWithin(ctx, b.Backend, func() {
		b.clock.End()
		b.gate.Open()
	})
}

func (b gatedBackend) PausedTime() func() time.Duration { return b.clock.Total }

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
	can.Backend = gatedBackend{can.Control(), p.gate, p.clock}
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
