package gateway

import (
	"context"
	"slices"

	"focus/internal/kvslot"
)

// conversation is a chain of turns as the pool of servers sees it. Between its requests, it keeps a
// reservation in the cache of one server.
type conversation struct {
	ctx         context.Context
	reservation kvslot.Held
	lastTurn    *turn
	// isChat says that the conversation has gone on after a reply without calls.
	isChat bool
}

// conversationFor returns the conversation that t continues, or a new one. It releases the other conversations
// that seem to have ended. No program says when one ends, and a wrong guess costs only time.
func (s *Session) conversationFor(t *turn) *conversation {
	var own *conversation
	for _, c := range slices.Clone(s.conversations) {
		last := c.lastTurn
		if last.Taken == nil {
			continue // its generation is running
		}
		// A request that repeats an earlier one has the same prompt, so the same cache serves it. But the
		// conversation of the predecessor goes first.
		isOwn := last == t.predecessor || last.repeatedBy == t && own == nil
		if isOwn {
			if own != nil {
				s.release(own)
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
			s.release(c)
		}
	}
	if own == nil {
		own = &conversation{}
		own.ctx, own.reservation = kvslot.Apart(s.ctx)
		s.conversations = append(s.conversations, own)
	}
	own.lastTurn = t
	return own
}

// release gives up the reservation of a conversation, and forgets the conversation.
func (s *Session) release(c *conversation) {
	c.reservation.End()
	s.conversations = slices.DeleteFunc(s.conversations, func(other *conversation) bool { return other == c })
}

// releaseEndingWith releases the conversation whose last turn is t, if there is one.
func (s *Session) releaseEndingWith(t *turn) {
	if i := slices.IndexFunc(s.conversations, func(c *conversation) bool { return c.lastTurn == t }); i >= 0 {
		s.release(s.conversations[i])
	}
}
