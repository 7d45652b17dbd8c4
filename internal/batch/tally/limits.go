package tally

import (
	"cmp"
	"maps"
	"slices"

	"focus/rollout"
)

// Limits counts the rollouts that a limit of the job has ended between two replies. [Ends].Cut and CutInFold have
// those that ended in a reply or at a fold.
type Limits struct {
	// Ended counts them by their limit. A rollout that was told to answer, because no step was left, is among them.
	Ended map[rollout.StopReason]int `json:"ended"`
	// FoldSteps adds up the steps that folds have taken from those at max_steps. Rewarded counts those at max_steps
	// with a reward above 0.
	FoldSteps int `json:"steps_of_folds,omitempty"`
	Rewarded  int `json:"rewarded_at_max_steps,omitempty"`
	// CutShort counts the rollouts whose last reply was truncated at fewer tokens than an earlier one could have.
	// SampledAtFold adds up the sampled tokens of those that a limit has ended at a fold. Both tell which limit it was.
	CutShort      int `json:"cut_short,omitempty"`
	SampledAtFold int `json:"sampled_at_fold,omitempty"`
	// Invalid has those of Ended whose limit was used up by invalid calls. InvalidBeforeCut has the rollouts in which
	// such calls have left too few tokens for the last reply.
	Invalid          map[rollout.StopReason]InvalidCalls `json:"invalid_calls,omitempty"`
	InvalidBeforeCut InvalidCalls                        `json:"invalid_calls_before_cut,omitzero"`
	// SubAgentCalls tells whether invalid calls have used up the limits of sub-agents.
	SubAgentCalls SubAgentCalls `json:"sub_agent_calls,omitzero"`
}

func (l *Limits) add(o Limits) {
	sum(&l.Ended, o.Ended)
	l.FoldSteps += o.FoldSteps
	l.Rewarded += o.Rewarded
	l.CutShort += o.CutShort
	l.SampledAtFold += o.SampledAtFold
	for limit, calls := range o.Invalid {
		l.addInvalid(limit, calls)
	}
	l.InvalidBeforeCut.add(o.InvalidBeforeCut)
	l.SubAgentCalls.add(o.SubAgentCalls)
}

func (l *Limits) addInvalid(limit rollout.StopReason, calls InvalidCalls) {
	if calls.Rollouts == 0 {
		return
	}
	if l.Invalid == nil {
		l.Invalid = map[rollout.StopReason]InvalidCalls{}
	}
	all := l.Invalid[limit]
	all.add(calls)
	l.Invalid[limit] = all
}

// Limit counts the limit of a rollout that [Counters.Reward] gets. maxSteps is 0 unless the agent's loop has played it.
func (c *Counters) Limit(s rollout.State, maxSteps int) {
	limit := limitOf(&s, maxSteps)
	if limit == "" || cutInFold(s) {
		return
	}
	invalid, firstInvalid := invalidCallsOf(&s, limit)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.FirstInvalidCall = cmp.Or(c.t.FirstInvalidCall, firstInvalid)
	if s.CutReplies() > 0 && s.Last().Finish == rollout.FinishLength {
		if lacksTokensAtEnd(&s) {
			c.t.Limits.CutShort++
			c.t.Limits.InvalidBeforeCut.add(invalid)
		}
		return
	}
	count(&c.t.Limits.Ended, limit, 1)
	c.t.Limits.addInvalid(limit, invalid)
	if limit != rollout.StopMaxSteps {
		return
	}
	if maxSteps > 0 {
		c.t.Limits.FoldSteps += stepsOfFolds(&s)
	}
	if reward, _ := s.Reward(); reward > 0 {
		c.t.Limits.Rewarded++
	}
}

func limitOf(s *rollout.State, maxSteps int) rollout.StopReason {
	switch reason := s.Reason(); {
	case reason == rollout.StopMaxTokens, reason == rollout.StopContextFull:
		return reason
	case s.Stop == rollout.StopMaxSteps, maxSteps > 0 && s.Steps() > maxSteps:
		// An environment can report max_steps too, for a horizon of its own that no key of the agent moves.
		return rollout.StopMaxSteps
	}
	return ""
}

func stepsOfFolds(s *rollout.State) int {
	steps := s.Steps() - len(s.Given)
	for t := range s.Backward() {
		if t.IsReply() && !t.LeavesReplyOpen() {
			steps--
		}
	}
	return min(max(0, steps), s.Compactions)
}

// MainLimit returns the most frequent limit among stop reasons, and the count of all limits.
func MainLimit(stops map[rollout.StopReason]int) (limit rollout.StopReason, all int) {
	for _, reason := range slices.Sorted(maps.Keys(stops)) {
		if !reason.Truncated() {
			continue
		}
		all += stops[reason]
		if stops[reason] > stops[limit] {
			limit = reason
		}
	}
	return limit, all
}

// InvalidCallAdvice names the invalid calls if they have used up a limit in most rollouts that it has ended. Otherwise it
// is empty. It takes the place of any other advice.
func (l Limits) InvalidCallAdvice(limit rollout.StopReason) string {
	return l.Invalid[limit].Advice(l.Ended[limit])
}

// Cure says in one sentence what lets rollouts get past a limit. Warnings and the viewer share it.
func (l Limits) Cure(limit rollout.StopReason) string {
	switch limit {
	case rollout.StopMaxSteps:
		if l.FoldSteps > 0 {
			return "A fold counts as a turn too, so raise agent.max_steps"
		}
		return "Raise agent.max_steps"
	case rollout.StopContextFull:
		return "They fill the model's window, so a larger agent.max_tokens does not help: let `context` fold before that, as in `focus help folds`"
	case rollout.StopFoldStuck:
		return "Let `context` keep less after a fold"
	case rollout.StopTimeLimit:
		return "Raise the limit that the warning time-limit names"
	case rollout.StopMaxTokens:
		// Its cure is below. That also fits cut replies, after which a rollout can end for any reason.
	case rollout.StopAnswered, rollout.StopEnvDone, rollout.StopParseFailures, rollout.StopFoldFailed, rollout.StopRefused,
		rollout.StopPictureToken, rollout.StopProgramFailed, rollout.StopLot, rollout.StopCancelled, rollout.StopFailed:
		// These are no limits.
	}
	return "Raise agent.max_tokens, or agent.max_rollout_tokens or agent.max_response_tokens if the job has them"
}
