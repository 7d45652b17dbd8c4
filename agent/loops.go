package agent

import (
	"slices"

	"focus/internal/turn/repetition"
	"focus/rollout"
)

// cutAtLoop truncates a reply that repeats itself for MaxRepeatedTokens ids, and reports whether it did. The cut is at
// the id that completes the first loop. A reply that leaves its loop later is cut too, because a server that detects
// loops would have stopped there.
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
