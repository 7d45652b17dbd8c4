package agent

import "focus/rollout"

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
