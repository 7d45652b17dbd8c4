package render

import (
	"sync/atomic"

	"focus/policy/tokenizer"
)

// ForTrial returns a copy of c for made-up conversations, with the added tokens and the trust that its template
// encodes by. The copy counts its own rewrites, and follows the template where c would [Fail]. It is nil unless c
// renders with a [Template].
func ForTrial(c *Chat) (*Chat, []tokenizer.AddedToken, Trust) {
	t, ok := c.renderer.(*Template)
	if !ok {
		return nil, nil, ""
	}
	trial := *c
	trial.rewrites = new(atomic.Int64)
	if trial.history == Fail {
		trial.history = Fork
	}
	return &trial, t.added, t.trust
}
