package agent

import (
	"focus/parser"
	"focus/rollout"
)

// markCut marks a rollout that has ended as truncated if one of its replies was cut. An
// environment sees only the text and takes a cut reply for an answer, so the stop reason of such
// a rollout becomes the limit.
func markCut(s *rollout.State) {
	if !s.Done() || s.CutReplies() == 0 {
		return
	}
	s.Truncated = true
	last := s.Last()
	if s.Reason() != rollout.StopAnswered || last.Finish != rollout.FinishLength {
		return
	}
	s.Stop = rollout.StopMaxTokens
	if len(last.Sampled()) < last.Sampling.MaxTokens {
		s.Stop = rollout.StopContextFull
	}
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
