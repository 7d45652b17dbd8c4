package agent

import (
	"focus/rollout"
)

// MarkCut marks a rollout that has ended as truncated if one of its replies was cut. An
// environment sees only the text and takes a cut reply for an answer, so the stop reason of such
// a rollout becomes the limit.
func (a *Agent) MarkCut(s *rollout.State) {
	if !s.Done() || s.CutReplies() == 0 {
		return
	}
	s.Truncated = true
	last := s.Last()
	// A rollout with several conversations can end with a turn of a side conversation. The answer is in the main one.
	if last.Conversation != nil {
		last = s.Live()
	}
	// The stop reason stays if the truncated reply did not end the rollout. For example, a tool call was cut, and the
	// model then gave a complete answer.
	if s.Reason() != rollout.StopAnswered || last == nil || last.Finish != rollout.FinishLength {
		return
	}
	s.Stop = a.LimitOf(last)
}

// LimitOf returns the limit that has truncated the reply of a turn: the token limit, or the context length.
func (a *Agent) LimitOf(t *rollout.Turn) rollout.StopReason {
	if t.Looped || a.reachedMaxTokens(t) {
		return rollout.StopMaxTokens
	}
	// Servers report "length" both for the token limit and for the context length. A truncated reply that is shorter
	// than its token limit has reached the context length.
	return rollout.StopContextFull
}

// reachedMaxTokens reports whether a reply has all the tokens that its request allowed.
func (a *Agent) reachedMaxTokens(t *rollout.Turn) bool {
	ids := t.Sampled()
	if len(ids) >= t.Sampling.MaxTokens {
		return true
	}
	counter, ok := a.can.Template.(tokenCounter)
	return ok && counter.SpentLimit(ids)
}

// tokenCounter is a chat template that can tell whether a reply has used up its token limit. A policy needs one if its
// server counts other tokens than the ids of the reply.
type tokenCounter interface {
	SpentLimit(reply []rollout.TokenID) bool
}
