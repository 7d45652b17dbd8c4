package server

import (
	"context"
	"fmt"

	"focus/internal/host/kvslot"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// score implements [Policy.Score].
func (g *generator) score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	sequence := prefix.Append(ids...)
	if err := g.checkPictureSpans(sequence); err != nil {
		return nil, err
	}
	// The server also samples one id after the prompt, which must fit too.
	if window := g.served.common.Load().Window; window > 0 && sequence.Len() >= window {
		return nil, g.fleet.refusal(policy.ErrContextFull, fmt.Sprintf("score %d ids in a window of %d", sequence.Len(), window))
	}
	conv := g.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	part, _, err := g.retrier.request(ctx, conv, scoreRequest(sequence))
	if err != nil {
		return nil, err
	}
	return part.Logprobs[prefix.Len():], nil
}

// scoreRequest returns a request for the logprob of each id, given the ids before it. The first id gets NaN.
func scoreRequest(ids rollout.Tokens) *dialect.Request {
	return &dialect.Request{Prompt: ids, Sampling: rollout.DefaultSampling(), Score: true}
}

// scoreTop implements [policy.Abilities.ScoreTop]. SGLang takes the prefix from its cache; vLLM computes it again.
func (g *generator) scoreTop(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (policy.Scores, error) {
	if len(ids) == 0 {
		return policy.Scores{}, nil
	}
	req := scoreTopRequest(prefix, ids, k)
	if err := g.checkPictureSpans(req.Prompt); err != nil {
		return policy.Scores{}, err
	}
	if window := g.served.common.Load().Window; window > 0 && req.Prompt.Len() >= window {
		return policy.Scores{}, g.fleet.refusal(policy.ErrContextFull, fmt.Sprintf("score %d ids in a window of %d", req.Prompt.Len(), window))
	}
	conv := g.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	part, _, err := g.retrier.request(ctx, conv, req)
	if err != nil {
		return policy.Scores{}, err
	}
	return lastScores(part, len(ids), k), nil
}

// scoreTopRequest returns a request for the logprobs of ids after a prefix, and for the k most likely ids in each of
// their places.
func scoreTopRequest(prefix rollout.Tokens, ids []rollout.TokenID, k int) *dialect.Request {
	req := scoreRequest(prefix.Append(ids...))
	req.Top = k
	req.ScoreFrom = max(0, prefix.Len()-1) // the first id that is scored gets no logprob
	return req
}

// lastScores returns the logprobs of the last n ids that a server has scored, and the k most likely ids in each of
// their places.
func lastScores(part dialect.Piece, n, k int) policy.Scores {
	return policy.Scores{Logprobs: lastN(part.Logprobs, n), TopIDs: lastN(part.TopIDs, k*n), TopLogprobs: lastN(part.TopLogprobs, k*n)}
}

// lastN returns the last n elements of a list, or all if it has fewer.
func lastN[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
