package server

import (
	"context"
	"fmt"

	"focus/internal/kvslot"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// score returns the logprob of each of ids, given prefix and the ids before it,
// with the present weights at temperature 1 and without truncation. The server
// computes the whole sequence again, without its prefix cache.
func (g *generator) score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	sequence := prefix.Append(ids...)
	if err := g.checkSpans(sequence); err != nil {
		return nil, err
	}
	// The server also samples one id after the prompt, which must fit too.
	if window := g.served.common.Load().Window; window > 0 && sequence.Len() >= window {
		return nil, g.fleet.refusal(policy.ErrContextFull, fmt.Sprintf("score %d ids in a window of %d", sequence.Len(), window))
	}
	conv := g.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	part, _, err := g.retrier.request(ctx, conv, scoring(sequence))
	if err != nil {
		return nil, err
	}
	return part.Logprobs[prefix.Len():], nil
}

// scoring returns the request for the logprob of each id given those before it; NaN for the first.
func scoring(ids rollout.Tokens) *dialect.Request {
	return &dialect.Request{Prompt: ids, Sampling: rollout.DefaultSampling(), Score: true}
}

// scoreTop implements [policy.Abilities.ScoreTop]. SGLang takes the prefix from its cache; vLLM computes it again.
func (g *generator) scoreTop(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (policy.Scores, error) {
	if len(ids) == 0 {
		return policy.Scores{}, nil
	}
	o := scoringTop(prefix, ids, k)
	if err := g.checkSpans(o.Prompt); err != nil {
		return policy.Scores{}, err
	}
	if window := g.served.common.Load().Window; window > 0 && o.Prompt.Len() >= window {
		return policy.Scores{}, g.fleet.refusal(policy.ErrContextFull, fmt.Sprintf("score %d ids in a window of %d", o.Prompt.Len(), window))
	}
	conv := g.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	part, _, err := g.retrier.request(ctx, conv, o)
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
