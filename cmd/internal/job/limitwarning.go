package job

import (
	"fmt"
	"iter"

	"focus/cmd/internal/job/method"
	contexts "focus/context"
	"focus/internal/batch/adviser"
	"focus/internal/batch/tally"
	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// withCounts returns each source that has begun, with its counts.
func (ss Sources) withCounts(all *tally.Tally) iter.Seq2[*Source, *tally.Tally] {
	return func(yield func(*Source, *tally.Tally) bool) {
		for _, s := range ss {
			t := all
			if s.Plan.Source != "" {
				t = all.Sources[s.Plan.Source]
			}
			if t != nil && !yield(s, t) {
				return
			}
		}
	}
}

// ofSource returns the words that follow "rollouts" in a warning about a source of a mixture.
func (s *Source) ofSource() string { return adviser.OfSource(s.Plan.Source) }

// limits returns what the adviser needs to know of the limits of the source.
func (s *Source) limits() adviser.Limits {
	a := s.Plan.Config.Agent
	return adviser.Limits{
		Source: s.Plan.Source, Language: s.Plan.language(), IsUnderPlugIn: s.Plan.isUnderPlugIn(),
		MaxSteps: a.MaxSteps, MaxRolloutTokens: a.MaxRolloutTokens, MaxResponseTokens: a.MaxResponseTokens,
		NeededSteps: s.needs.MaxSteps, PlayerSteps: func() int { return s.Player.Abilities().MaxSteps },
		HasTurns: s.MultiTurn || s.HasTools || s.Plan.hasProgram(), HasManager: contexts.Manages(s.agent.Context),
	}
}

// cutLoss counts the rollouts of the source that have a truncated reply.
func (s *Source) cutLoss(t *tally.Ends) adviser.Loss {
	advice := s.cutAdvice(t)
	if invalid := t.Limits.InvalidBeforeCut.Advice(t.Cut); invalid != "" {
		advice = invalid + adviser.InvalidCallExample(t)
	}
	if 2*t.Loops.Replies > t.Cut {
		advice = fmt.Sprintf("%d replies end in a loop, where more tokens do not help; see \"Loops\" in `focus help jobs`", t.Loops.Replies)
	}
	text := fmt.Sprintf("%d of %d rollouts%s have a truncated reply. %s", t.Cut, t.Finished, s.ofSource(), advice)
	return adviser.LossOfRollouts(notice.ReplyCut, s.Plan.Source, t.Cut, t.Finished, text)
}

// cutAdvice names the limit that has truncated most replies.
func (s *Source) cutAdvice(t *tally.Ends) string {
	if 2*t.Stops[rollout.StopContextFull] > t.Cut {
		return s.Plan.worded(s.limits().FullContextAdvice())
	}
	limits := s.needs.limit(s.Plan.Config.Agent)
	isOpenEnded := limits.MaxTokens == 0 && limits.MaxReplyTokens == 0
	if a, isLoop := s.Player.(wiring.Loop); isLoop {
		limits.MaxTokens, limits.MaxSteps = a.MaxReplyTokens(), a.MaxSteps()
		isOpenEnded = !a.ChoosesReplyLimit()
	}
	endsFirstReply := func(budget int) bool { return budget > 0 && (isOpenEnded || budget < limits.MaxTokens) }
	isBudget := 2*t.Limits.CutShort > t.Cut || endsFirstReply(limits.MaxRolloutTokens) || endsFirstReply(limits.MaxResponseTokens)
	if budget := s.limits().TokenBudget(); budget != "" && isBudget {
		return s.Plan.worded("Raise " + budget)
	}
	switch {
	case isOpenEnded && s.Plan.hasProgram():
		return "Raise the max_tokens that the program asks for"
	case isOpenEnded:
		return s.Plan.worded(s.limits().FullContextAdvice())
	}
	if path := method.ManagerWithLimit(s.agent.Context, limits.MaxTokens); path != "" {
		return fmt.Sprintf("Raise max_tokens of the context manager %s (now %d)", path, limits.MaxTokens)
	}
	if s.Plan.hasProgram() {
		// The counts do not say whether the request or the job had the lower limit.
		return s.Plan.worded("Raise " + replyLimits(limits) + " or the max_tokens that the program asks for")
	}
	return s.Plan.worded("Raise " + replyLimits(limits))
}

// nestingWarning returns a warning if a limit on nested sub-agents has refused a question. One refusal is enough,
// because thousands of replies can be sampled before it.
func (s *Source) nestingWarning(t *tally.Ends) string {
	for _, limit := range []rollout.StopReason{method.StopMaxQuestions, method.StopMaxDepth} {
		if n := t.SubAgents[limit]; n > 0 {
			return fmt.Sprintf("the limit %s has refused %d of the nested questions%s, and no key raises it. Give the deepest sub-agents no tool that asks", limit, n, s.ofSource())
		}
	}
	return ""
}

// replyLimits names the keys that limit the length of one reply, with their values. a.MaxTokens is 0 if each segment of
// a reply counts as a turn.
func replyLimits(a Agent) string {
	steps := fmt.Sprintf("agent.max_steps (now %d segments)", a.MaxSteps)
	whole := fmt.Sprintf("agent.max_reply_tokens (now %d)", a.MaxReplyTokens)
	switch {
	case a.MaxTokens == 0 && a.MaxReplyTokens == 0:
		return steps
	case a.MaxTokens == 0:
		return steps + " or " + whole
	case a.MaxReplyTokens > 0 && a.MaxReplyTokens <= a.MaxTokens:
		return whole
	}
	return fmt.Sprintf("agent.max_tokens (now %d)", a.MaxTokens)
}
