package gateway

import (
	"context"
	"slices"

	"focus/internal/host/kvslot"
)

// reservations holds the place of each live conversation of a session in the cache of a server. It has no lock: the
// [scheduler] calls it under its own.
type reservations struct {
	conversations []*conversation
}

// conversation is a chain of turns whose requests should go to one server. Between its requests, it keeps a reservation
// in the KV cache of that server.
type conversation struct {
	ctx         context.Context
	reservation kvslot.Held
	lastTurn    *turn
	// isChat says that the conversation has gone on after a reply without calls.
	isChat bool
}

// conversationFor returns the conversation that t continues, or a new one. It releases the other conversations
// that seem to have ended. No program says when one ends, and a wrong guess costs only time.
func (r *reservations) conversationFor(ctx context.Context, t *turn) *conversation {
	var own *conversation
	for _, c := range slices.Clone(r.conversations) {
		last := c.lastTurn
		if last.Taken == nil {
			continue // its generation is running
		}
		// A request that repeats an earlier one has the same prompt, so the same cache serves it. But the
		// conversation of the predecessor goes first.
		isOwn := last == t.predecessor || last.repeatedBy == t && own == nil
		if isOwn {
			if own != nil {
				r.release(own)
			}
			own = c
			if last == t.anchor && !last.hasCalls() {
				c.isChat = true
			}
			continue
		}
		// An agent that has called a tool comes back with the result, as a main agent does after its subagent.
		// A reply without calls is usually a final answer, unless the conversation has gone on after one before.
		if !last.hasCalls() && !c.isChat {
			r.release(c)
		}
	}
	if own == nil {
		own = &conversation{}
		own.ctx, own.reservation = kvslot.Apart(ctx)
		r.conversations = append(r.conversations, own)
	}
	own.lastTurn = t
	return own
}

// release gives up the reservation of a conversation, and forgets the conversation.
func (r *reservations) release(c *conversation) {
	c.reservation.End()
	r.conversations = slices.DeleteFunc(r.conversations, func(other *conversation) bool { return other == c })
}

// releaseEndingWith releases the conversation whose last turn is t, if there is one.
func (r *reservations) releaseEndingWith(t *turn) {
	if i := slices.IndexFunc(r.conversations, func(c *conversation) bool { return c.lastTurn == t }); i >= 0 {
		r.release(r.conversations[i])
	}
}

// releaseAll gives up the reservations of all conversations.
func (r *reservations) releaseAll() {
	for _, c := range r.conversations {
		c.reservation.End()
	}
	r.conversations = nil
}
