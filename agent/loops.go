package agent

import (
	"slices"

	"focus/internal/repetition"
	"focus/rollout"
)

// cutAtLoop ends a reply at the id that completes its first loop, and reports whether it has one. It also cuts a
// reply that has left its loop later, because another server would have been stopped before that.
func (a *Agent) cutAtLoop(c *rollout.Completion, r *Request) bool {
	size := a.cfg.MaxRepeatedTokens
	if size == 0 {
		return false
	}
	earlier := r.lastSampled(size - 1)
	end := repetition.End(slices.Concat(earlier, c.Tokens), size)
	if end == 0 {
		return false
	}
	keepFirst(c, r.Prompt.Tokens.Len(), end-len(earlier))
	c.Finish = rollout.FinishLength
	return true
}

// lastSampled returns up to n of the last ids that earlier segments of the reply have sampled.
func (r *Request) lastSampled(n int) []rollout.TokenID {
	ids, sampled := r.Prompt.Tokens, r.inChunks
	if r.open != nil {
		// After a rewrite inside the reply, the prompt no longer has these ids.
		ids = r.open.Unbroken().Context
		sampled = sampledUpTo(r.open)
	}
	return ids.From(ids.Len() - min(n, sampled, ids.Len()))
}
