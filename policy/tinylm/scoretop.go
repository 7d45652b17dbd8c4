package tinylm

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"focus/policy"
	"focus/rollout"
)

// scoreTop implements [policy.Abilities.ScoreTop].
func (p *Policy) scoreTop(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (policy.Scores, error) {
	w := p.use()
	defer w.requests.Done()
	if prefix.Len() == 0 || k < 0 || k > w.engine.model.Vocab {
		return policy.Scores{}, p.policyError(fmt.Errorf("%w: %d most likely ids of %d, after a prefix of %d", errRequest, k, w.engine.model.Vocab, prefix.Len()))
	}
	res, err := w.engine.do(ctx, request{IDs: append(prefix.Slice(), ids...), Score: true, top: k, from: prefix.Len()})
	if err != nil {
		return policy.Scores{}, p.policyError(err)
	}
	return policy.Scores{Logprobs: res.Scores[1:], TopIDs: res.topIDs, TopLogprobs: res.topLogprobs}, nil
}

// addTop records the most likely ids at the position that was scored last.
func (q *sequence) addTop(logits []float32) {
	k := q.req.top
	if k == 0 {
		return
	}
	best := mostLikely(logits, k, func(int) bool { return true })
	first := q.sampler.logprob(logits, best[0])
	for _, id := range best {
		q.result.topIDs = append(q.result.topIDs, id)
		q.result.topLogprobs = append(q.result.topLogprobs, first+(logits[id]-logits[best[0]]))
	}
}

// mostLikely returns the k allowed ids with the highest logits, best first.
func mostLikely(logits []float32, k int, isAllowed func(id int) bool) []int32 {
	var best []int32
	for id, logit := range logits {
		if (len(best) < k || logit > logits[best[k-1]]) && isAllowed(id) {
			best = slices.Insert(best, sort.Search(len(best), func(i int) bool { return logits[best[i]] < logit }), int32(id))
			best = best[:min(len(best), k)]
		}
	}
	return best
}
