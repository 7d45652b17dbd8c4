package gateway

import "focus/rollout"

// whyUnused says why the reply of t is not trained. It is empty if the reply is trained. A reply that had no
// effect on the program has not earned the reward of the rollout.
func (t *turn) whyUnused(later []*turn) rollout.UnusedReason {
	// A later request builds on the reply. So it has arrived, even if the connection broke at its last byte.
	if t.used {
		return ""
	}
	// A reply with a picture token has ended the rollout. It is not marked here, because the stop reason already says
	// why no row is trained.
	if t.PictureToken {
		return ""
	}
	// The program never saw the reply. For example, it ran out of time while the reply was being written.
	if !t.delivered {
		return rollout.UnusedUndelivered
	}
	// Most replies that no request builds on still have an effect, such as the final answer of an agent.
	if t.shownToOther || !t.wasReplaced(later) {
		return ""
	}
	// The program asked twice, but shows the first reply elsewhere. For example, it samples two drafts, and
	// then asks which of them is better.
	for _, u := range later {
		if u.lastMessage != t.lastMessage && u.quotes(t.reply.Text) {
			return ""
		}
	}
	// For example, the program could not parse the reply, and sent the same request again.
	return rollout.UnusedSuperseded
}

// wasReplaced reports whether the program asked the same again after the reply of t, and took the new reply instead.
func (t *turn) wasReplaced(later []*turn) bool {
	// A program that sends equal requests at once, or asks for several choices, wants several replies. One of them
	// can be answered before the others arrive, and must not be lost for being fast.
	if t.repeatedBy == nil || t.lastMessage.hadParallelRequests() {
		return false
	}
	// A program that keeps only its last messages sends the same request again when the model repeats itself. The
	// reply was carried out then, and the loop must not escape training and the reward.
	if t.repeatsLastReply() {
		return false
	}
	repeat := t.lastDirectRepeat(later)
	if repeat == nil || !repeat.delivered {
		return false
	}
	// The program must have gone on with the new reply, or ended with it. If it does other work and builds on
	// neither reply, it has probably read both, as in a vote.
	return repeat.used || repeat == later[len(later)-1]
}

// repeatsLastReply reports whether the model has repeated itself: the turn's reply equals the last reply in its
// request.
func (t *turn) repeatsLastReply() bool {
	for n := t.lastMessage; n != nil; n = n.parent {
		if n.source != nil {
			// A call comes back with an id of its own, so a request that has it is never the same.
			return !t.hasCalls() && sameTextAndCalls(&n.message, &t.replyNode.message)
		}
	}
	return false
}

// lastDirectRepeat returns the last of the equal requests that follow t with no other one between them, or nil.
//
// An agent without history goes from the hall to the cellar and back. Its third request equals its first, but the
// second one shows that the first reply was carried out.
func (t *turn) lastDirectRepeat(later []*turn) (repeat *turn) {
	repliedAt := t.repliedAt
	for _, u := range later {
		switch {
		case u.requestedAt < repliedAt:
			// This request was sent before the reply had arrived, so it is no reaction to the reply.
		case u.lastMessage == t.lastMessage && u.req.SameAgent(&t.req) && u.req.Shape.Equal(&t.req.Shape):
			repeat = u
			repliedAt = u.repliedAt
		case u.repliedAt < t.repeatedBy.requestedAt:
			// The program has waited for this other request before it asked again. So the request is no work in the
			// background, and lies between the equal ones.
			return repeat
		}
	}
	return repeat
}

// hadParallelRequests reports whether an agent had two requests open at once whose histories both end with this
// message.
func (n *node) hadParallelRequests() bool {
	for i := 1; i < len(n.turns); i++ {
		first, second := n.turns[i-1], n.turns[i]
		if second.requestedAt < first.repliedAt && second.req.SameAgent(&first.req) {
			return true
		}
	}
	return false
}
