package cluster

import (
	"context"
	"slices"
	"sync"

	"focus/internal/base/gate"
	"focus/policy"
	"focus/rollout"
)

// rationed is the policy of a worker. It keeps to the worker's share of the requests, and can pause.
type rationed struct {
	policy.Policy
	*ration
	gate gate.Gate
}

func (p rationed) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (c rollout.Completion, err error) {
	err = p.pass(ctx, func() error { c, err = p.Policy.Generate(ctx, prompt, sp); return err })
	return c, err
}

func (p rationed) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	if can.Pause == nil {
		can.Pause = func(ctx context.Context) (func(), error) { return p.gate.Open, p.gate.Shut(ctx) }
	}
	if score := can.Score; score != nil {
		can.Score = func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) (out []float32, err error) {
			err = p.pass(ctx, func() error { out, err = score(ctx, prefix, ids); return err })
			return out, err
		}
	}
	return can
}

func (p rationed) pass(ctx context.Context, request func() error) error {
	turn := p.enter()
	defer p.leave(turn)
	select {
	case <-turn:
		return p.gate.Pass(ctx, request)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ration is a semaphore whose size changes.
type ration struct {
	mu                sync.Mutex
	share, open, peak int
	waiting           []chan struct{}
}

// enter returns a channel that is closed when the request may begin. Call leave in any case.
func (r *ration) enter() chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	turn := make(chan struct{})
	r.waiting = append(r.waiting, turn)
	r.peak = max(r.peak, r.open+len(r.waiting))
	r.admit()
	return turn
}

func (r *ration) leave(turn chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-turn:
		r.open--
		r.admit()
	default:
		r.waiting = slices.DeleteFunc(r.waiting, func(other chan struct{}) bool { return other == turn })
	}
}

func (r *ration) admit() {
	for ; r.open < r.share && len(r.waiting) > 0; r.open++ {
		close(r.waiting[0])
		r.waiting = r.waiting[1:]
	}
}

func (r *ration) resize(share int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.share = share
	r.admit()
}

// short reports whether requests wait.
func (r *ration) short() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.waiting) > 0
}

// report returns Wanted and Allowed of a [status].
func (r *ration) report() (wanted, allowed int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	wanted, r.peak = r.peak, r.open+len(r.waiting)
	return wanted, max(r.share, r.open)
}
