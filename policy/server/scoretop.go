package server

import (
	"context"
	"fmt"

	"focus/internal/episode"
	"focus/policy"
	"focus/rollout"
)

// scoreTop implements [policy.Abilities.ScoreTop]. SGLang takes the prefix from its cache; vLLM computes it again.
func (p *Policy) scoreTop(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (policy.Scores, error) {
	if len(ids) == 0 {
		return policy.Scores{}, nil
	}
	o := scoring(prefix.Append(ids...))
	if err := p.checkSpans(o.Prompt); err != nil {
		return policy.Scores{}, err
	}
	if window := p.server.Load().Window; window > 0 && o.Prompt.Len() >= window {
		return policy.Scores{}, p.refusal(policy.ErrContextFull, fmt.Sprintf("score %d ids in a window of %d", o.Prompt.Len(), window))
	}
	o.Top, o.ScoreFrom = k, max(0, prefix.Len()-1) // the first id that is scored gets no logprob
	conv := p.conversation(ctx)
	defer episode.Keep(ctx, conv)
	part, _, err := p.request(ctx, conv, o)
	if err != nil {
		return policy.Scores{}, err
	}
	return policy.Scores{Logprobs: last(part.Logprobs, len(ids)), TopIDs: last(part.TopIDs, k*len(ids)), TopLogprobs: last(part.TopLogprobs, k*len(ids))}, nil
}

func last[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
