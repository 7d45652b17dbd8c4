package agent

import (
	"context"
	"fmt"
	"math"

	"focus/policy"
	"focus/rollout"
)

// anchor returns the logprobs of a reply at temperature 1 without truncation.
// Impossible values are an error of the server.
func (a *Agent) anchor(ctx context.Context, t *rollout.Turn) ([]float32, error) {
	ids := t.Sampled()
	if len(ids) == 0 {
		return []float32{}, nil // nil would mean that nobody computed them
	}
	scores, err := a.cfg.scorer(ctx, t.Prefix(), ids)
	if err != nil {
		return nil, err
	}
	bad := func(format string, args ...any) error {
		return &policy.Error{Kind: policy.KindBadReply, Server: fmt.Sprintf("%T", a.cfg.Policy), Detail: fmt.Sprintf(format, args...)}
	}
	if len(scores) != len(ids) {
		return nil, bad("%d logprobs for %d ids", len(scores), len(ids))
	}
	for i, lp := range scores {
		if v := float64(lp); math.IsNaN(v) || math.IsInf(v, 0) || v > maxLogprob {
			return nil, bad("id %d has logprob %v", ids[i], lp)
		}
	}
	return scores, nil
}

// maxLogprob is the largest logprob that rounding in float32 can give.
const maxLogprob = 1e-4
