package server

import (
	"context"
	"fmt"

	"focus/internal/kvslot"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// scoreTop implements [policy.Abilities.ScoreTop]. SGLang takes the prefix from its cache; vLLM computes it again.
func (p *Policy) scoreTop(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (policy.Scores, error) {
	if len(ids) == 0 {
		return policy.Scores{}, nil
	}
	o := scoringTop(prefix, ids, k)
	if err := p.checkSpans(o.Prompt); err != nil {
		return policy.Scores{}, err
	}
	if window := p.server.Load().Window; window > 0 && o.Prompt.Len() >= window {
		return policy.Scores{}, p.refusal(policy.ErrContextFull, fmt.Sprintf("score %d ids in a window of %d", o.Prompt.Len(), window))
	}
	conv := p.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	part, _, err := p.request(ctx, conv, o)
	if err != nil {
		return policy.Scores{}, err
	}
	return lastScores(part, len(ids), k), nil
}

// scoringTop returns the request for the logprobs of ids, and for the k most likely ids in each place.
func scoringTop(prefix rollout.Tokens, ids []rollout.TokenID, k int) *dialect.Request {
	o := scoring(prefix.Append(ids...))
	o.Top = k
	o.ScoreFrom = max(0, prefix.Len()-1) // the first id that is scored gets no logprob
	return o
}

// lastScores returns those of the last n ids in the answer to such a request.
func lastScores(part dialect.Piece, n, k int) policy.Scores {
	return policy.Scores{Logprobs: last(part.Logprobs, n), TopIDs: last(part.TopIDs, k*n), TopLogprobs: last(part.TopLogprobs, k*n)}
}

func last[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
