package agent

import (
	"slices"

	"focus/internal/repetition"
	"focus/rollout"
)

// cutAtLoop ends a reply at the id that completes its first loop, and reports whether it has one. It also cuts a
// reply that has left its loop later, because another server would have been stopped before that.
func (x *exchange) cutAtLoop(c *rollout.Completion) bool {
	size := x.agent.cfg.MaxRepeatedTokens
	if size == 0 {
		return false
	}
	earlier := x.open.ids.From(max(0, x.open.ids.Len()-min(size-1, x.open.sampled)))
	end := repetition.End(slices.Concat(earlier, c.Tokens), size)
	if end == 0 {
		return false
	}
	keepFirst(c, x.Prompt.Tokens.Len(), end-len(earlier))
	c.Finish = rollout.FinishLength
	return true
}
