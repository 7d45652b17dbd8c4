package job

import (
	"cmp"
	"fmt"
	"iter"
	"maps"

	"focus/cmd/internal/job/method"
	contexts "focus/context"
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
func (s *Source) ofSource() string {
	if s.Plan.Source == "" {
		return ""
	}
	return " of " + s.Plan.Source
}

// cutLoss counts the rollouts of the source that have a truncated reply.
func (s *Source) cutLoss(t *tally.Ends) loss {
	advice := s.cutAdvice(t)
	if invalid := t.Limits.InvalidBeforeCut.Advice(t.Cut); invalid != "" {
		advice = invalid + invalidCallExample(t)
	}
	if 2*t.Loops.Replies > t.Cut {
		advice = fmt.Sprintf("%d replies end in a loop, where more tokens do not help; see \"Loops\" in `focus help jobs`", t.Loops.Replies)
	}
	text := fmt.Sprintf("%d of %d rollouts%s have a truncated reply. %s", t.Cut, t.Finished, s.ofSource(), advice)
	return lossOfRollouts(notice.ReplyCut, s.Plan.Source, t.Cut, t.Finished, text)
}

// cutAdvice names the limit that has truncated most replies.
func (s *Source) cutAdvice(t *tally.Ends) string {
	if 2*t.Stops[rollout.StopContextFull] > t.Cut {
		return s.Plan.worded(s.fullContextAdvice())
	}
	limits := s.needs.limit(s.Plan.Config.Agent)
	isOpenEnded := limits.MaxTokens == 0 && limits.MaxReplyTokens == 0
	if a, isLoop := s.Player.(wiring.Loop); isLoop {
		limits.MaxTokens, limits.MaxSteps = a.MaxReplyTokens(), a.MaxSteps()
		isOpenEnded = !a.ChoosesReplyLimit()
	}
	endsFirstReply := func(budget int) bool { return budget > 0 && (isOpenEnded || budget < limits.MaxTokens) }
	isBudget := 2*t.Limits.CutShort > t.Cut || endsFirstReply(limits.MaxRolloutTokens) || endsFirstReply(limits.MaxResponseTokens)
	if budget := s.Plan.tokenBudget(limits); budget != "" && isBudget {
		return s.Plan.worded("Raise " + budget)
	}
	switch {
	case isOpenEnded && s.Plan.hasProgram():
		return "Raise the max_tokens that the program asks for"
	case isOpenEnded:
		return s.Plan.worded(s.fullContextAdvice())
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

// fullContextAdvice says what keeps the rollouts of the source within the model's window.
func (s *Source) fullContextAdvice() string {
	switch {
	case !s.MultiTurn && !s.HasTools && !s.Plan.hasProgram():
		return "The task and its reply fill the model's window, so give the model a larger one"
	case contexts.Manages(s.agent.Context):
		return "They fill the model's window: let `context` fold earlier, as in `focus help folds`"
	}
	return "They fill the model's window: add a fold with `context: summarize`"
}

// limitLoss counts the rollouts of the source that its most frequent limit has ended between two replies. all is the
// number of rollouts that could have a reward.
func (s *Source) limitLoss(t *tally.Ends, all int) loss {
	ended := maps.Clone(t.Limits.Ended)
	if s.hasFixedHorizon(t.Limits) {
		delete(ended, rollout.StopMaxSteps)
	}
	limit, lost := s.Plan.mainLimit(ended, all)
	keys := s.needs.limit(s.Plan.Config.Agent)
	name, cure := string(limit), t.Limits.Cure(limit)
	switch budget := s.Plan.tokenBudget(keys); {
	case limit == rollout.StopMaxSteps:
		name += fmt.Sprintf(" (now %d)", cmp.Or(s.Player.Abilities().MaxSteps, keys.MaxSteps))
		if cmp.Or(s.Plan.Config.Agent.MaxSteps, s.needs.MaxSteps) == 0 {
			cure = "That is the safety limit. If the model loops, set a lower agent.max_steps to save time, and otherwise a higher one"
		}
	case limit == rollout.StopMaxTokens && budget != "":
		cure = "Raise " + budget
	case limit == rollout.StopContextFull:
		cure = s.fullContextAdvice()
	}
	cure = s.Plan.worded(cure)
	if invalid := t.Limits.InvalidCallAdvice(limit); invalid != "" {
		cure = invalid + invalidCallExample(t)
	}
	text := fmt.Sprintf("%d of %d rollouts%s ended at the limit %s. %s", lost, all, s.ofSource(), name, cure)
	l := lossOfRollouts(notice.LimitReached, "rollouts "+s.Plan.Source, lost, all, text)
	// A user sets a limit of steps to end the rollouts that have lost their way. That is its purpose while most
	// rollouts get by without it.
	_, limited := tally.MainLimit(ended)
	otherLimits := loss{lost: limited - lost, all: all}
	l.isExpected = limit == rollout.StopMaxSteps && s.hasChosenSteps() && 2*limited <= all && !otherLimits.matters()
	return l
}

// mainLimit returns the most frequent limit among stop reasons, and how many of all it has ended. A job that stops at
// this warning counts them only if limits have ended more than half, as docs/reference/warnings.md says.
func (p *Plan) mainLimit(stops map[rollout.StopReason]int, all int) (limit rollout.StopReason, lost int) {
	limit, limited := tally.MainLimit(stops)
	if p.Warnings.StopsAt(notice.LimitReached) && 2*limited <= all {
		return limit, 0
	}
	return limit, stops[limit]
}

// invalidCallExample returns a sentence with the error of one invalid call, or "". The error can quote the model, so
// it stands in quotes.
func invalidCallExample(t *tally.Ends) string {
	if t.FirstInvalidCall == "" {
		return ""
	}
	return fmt.Sprintf(". One error was %.240q", t.FirstInvalidCall)
}

// hasFixedHorizon reports whether rollouts are meant to use all turns of agent.max_steps. That holds if the limit is 1.
// It also holds if the user has chosen the limit, no fold has used up a turn, and most rollouts that reach the limit
// get a reward.
func (s *Source) hasFixedHorizon(l tally.Limits) bool {
	steps := s.needs.limit(s.Plan.Config.Agent).MaxSteps
	return steps == 1 || s.hasChosenSteps() && l.FoldSteps == 0 && 2*l.Rewarded > l.Ended[rollout.StopMaxSteps]
}

func (s *Source) hasChosenSteps() bool {
	return s.needs.limit(s.Plan.Config.Agent).MaxSteps != s.needs.limit(Agent{}).MaxSteps
}

// subAgentLoss counts the sub-agents of the source that their most frequent limit has ended.
func (s *Source) subAgentLoss(t *tally.Ends) loss {
	limit, lost := s.Plan.mainLimit(t.SubAgents, t.SubAgentCount())
	cure := "Raise `max_tokens` of `ask`"
	switch budget := s.Plan.tokenBudget(s.Plan.Config.Agent); {
	case limit == rollout.StopMaxSteps:
		cure = "Raise `steps` of `ask`"
	case limit == rollout.StopContextFull:
		cure = "Nothing folds inside a sub-agent: give it a smaller task"
	case budget != "":
		cure += " or " + s.Plan.worded(budget) // a sub-agent's stop reason is the same for both
	}
	cure = cmp.Or(t.Limits.SubAgentCalls.Advice(), cure)
	text := fmt.Sprintf("%d of %d sub-agents%s ended at the limit %s, without a whole answer. %s", lost, t.SubAgentCount(), s.ofSource(), limit, cure)
	l := lossOfRollouts(notice.LimitReached, "sub-agents "+s.Plan.Source, lost, t.SubAgentCount(), text)
	l.rollouts = min(lost, t.Finished)
	return l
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

// tokenBudget names the key that limits the tokens of several replies, or returns "". The response has the sampled
// tokens and the observations, so either of two budgets can end first only if that of the response is larger.
func (p *Plan) tokenBudget(a Agent) string {
	sampled := fmt.Sprintf("agent.max_rollout_tokens (now %d)", a.MaxRolloutTokens)
	response := fmt.Sprintf("agent.max_response_tokens (now %d)", a.MaxResponseTokens)
	if p.isUnderPlugIn() {
		response = fmt.Sprintf("agent.max_response_tokens (now %d; under TRL, raise max_completion_length)", a.MaxResponseTokens)
	}
	switch {
	case a.MaxResponseTokens == 0 && a.MaxRolloutTokens == 0:
		return ""
	case a.MaxResponseTokens == 0:
		return sampled
	case a.MaxRolloutTokens == 0 || a.MaxResponseTokens <= a.MaxRolloutTokens:
		return response
	}
	return sampled + " or " + response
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
