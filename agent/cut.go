package agent

import (
	"focus/parser"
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
	if last.Conversation != nil {
		last = s.Live()
	}
	if s.Reason() != rollout.StopAnswered || last == nil || last.Finish != rollout.FinishLength {
		return
	}
	s.Stop = rollout.StopMaxTokens
	api, ok := a.can.Template.(ownCount)
	if ids := last.Sampled(); len(ids) < last.Sampling.MaxTokens && (!ok || !api.SpentLimit(ids)) {
		s.Stop = rollout.StopContextFull
	}
}

// ownCount is the template of a policy whose server counts other tokens than the ids of a reply.
type ownCount interface {
	SpentLimit(reply []rollout.TokenID) bool
}

// settleSegments parses a reply that a limit has ended between two segments, so that no reward takes
// unfinished reasoning for an answer. The result goes to s.Settled, because other branches share the turn.
func (a *Agent) settleSegments(s *rollout.State) {
	last := s.Live()
	if a.answers == nil || last == nil || last.Transition == nil || last.Covers != s.Messages.Len() {
		return
	}
	if chunk, ok := last.Transition.Action.(rollout.TokenChunk); !ok || chunk.Final {
		return
	}
	ids := s.Messages.At(last.Covers - 1).Whole().Sampled
	if len(ids) == 0 || len(ids) > last.Context.Len() {
		return // the context manager has recorded a message of its own
	}
	reply := parser.Reply{Tokens: ids, Finish: last.Finish, Tools: a.ToolsOf(s.Task)}
	reply.Text, reply.Ends = a.can.Decode(ids)
	s.Settled = new(*s.Settled)
	s.Settled.Action = a.finalChunk(nil, reply, a.tail(last.Context.Truncate(last.Context.Len()-len(ids))))
}
