package training

import (
	"context"
	"math"

	"golang.org/x/sync/semaphore"

	"focus/policy"
	"focus/rollout"
)

// gate is a readers-writer lock whose waits end with a context.
type gate struct{ *semaphore.Weighted }

func newGate() gate { return gate{semaphore.NewWeighted(math.MaxInt32)} }

// shut lets nobody in, and waits until those inside have left.
func (g gate) shut(ctx context.Context) error { return g.Acquire(ctx, math.MaxInt32) }
func (g gate) open()                          { g.Release(math.MaxInt32) }

func (g gate) pass(ctx context.Context, f func() error) error {
	if err := g.Acquire(ctx, 1); err != nil {
		return err
	}
	defer g.Release(1)
	return f()
}

// gated is a policy that gets no request while its gate is shut.
type gated struct {
	policy.Policy
	gate gate
}

func (p gated) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (c rollout.Completion, err error) {
	err = p.gate.pass(ctx, func() error { c, err = p.Policy.Generate(ctx, prompt, sp); return err })
	return c, err
}

func (p gated) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	if score := can.Score; score != nil {
		can.Score = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) (out []float32, err error) {
			err = p.gate.pass(ctx, func() error { out, err = score(ctx, prefix, ids); return err })
			return out, err
		}
	}
	return can
}
