package agent

import "focus/rollout"

// replyCanFollow reports whether a step and a token would be left after a compaction. Notes that no prompt
// ever has would be trained with a reward on which they had no effect.
func (a *Agent) replyCanFollow(s *rollout.State) bool {
	hasStep := *a.cfg.FinalAnswer || a.steps(s)+1 < a.cfg.MaxSteps
	return hasStep && a.Room(s.Generated()) > 0
}

// notesLimiter is a context manager that samples notes of a limited length.
type notesLimiter interface{ MaxNotesTokens() int }

// notesMayUseUp reports whether notes could take all tokens that the rollout has left. Their limit can be far above
// their length, and above the whole budget. So the first half of the budget always allows a fold.
func (a *Agent) notesMayUseUp(s *rollout.State) bool {
	m, samples := a.cfg.Context.(notesLimiter)
	budget := a.cfg.MaxRolloutTokens
	return samples && budget > 0 && budget-s.Generated() <= min(m.MaxNotesTokens(), budget/2)
}
