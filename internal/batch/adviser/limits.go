package adviser

import (
	"cmp"
	"fmt"
	"maps"

	"focus/agent"
	"focus/internal/batch/tally"
	"focus/internal/batch/wording"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// Limits has what the advice about the limits of a source depends on.
type Limits struct {
	// Source is the name of the source in a mixture, or empty.
	Source   string
	Language wording.Language
	// MaxSteps, MaxRolloutTokens and MaxResponseTokens are as the user has set them, without defaults.
	MaxSteps, MaxRolloutTokens, MaxResponseTokens int
	// NeededSteps is the default of MaxSteps for which the environment asks, or 0.
	NeededSteps int
	// PlayerSteps returns the player's own limit of steps, or 0. It is called only after a rollout has ended, because a
	// source can get its player late.
	PlayerSteps func() int
	// HasTurns says that a rollout can have several turns, and HasManager that a context manager can shorten its prompt.
	HasTurns, HasManager bool
	// IsUnderPlugIn says that a trainer's plug-in has set MaxResponseTokens.
	IsUnderPlugIn bool
}

// OfSource returns the words that follow "rollouts" in a warning about a source of a mixture.
func OfSource(name string) string {
	if name == "" {
		return ""
	}
	return " of " + name
}

// Losses counts the rollouts and the sub-agents that limits have ended. t has the counts of the source, and warnings
// has the rules of the job.
func (s Limits) Losses(t *tally.Tally, warnings *notice.Channel) []Loss {
	return []Loss{s.rolloutLoss(t, warnings), s.subAgentLoss(&t.Ends, warnings)}
}

// rolloutLoss counts the rollouts that the most frequent limit has ended between two replies.
func (s Limits) rolloutLoss(t *tally.Tally, warnings *notice.Channel) Loss {
	all := t.Scored + t.WithoutScore() // the rollouts that could have a reward
	ended := maps.Clone(t.Limits.Ended)
	if s.hasFixedHorizon(t.Limits) {
		delete(ended, rollout.StopMaxSteps)
	}
	limit, lost := mainLimit(ended, all, warnings)
	name, advice := string(limit), t.Limits.Cure(limit)
	switch budget := s.TokenBudget(); {
	case limit == rollout.StopMaxSteps:
		name += fmt.Sprintf(" (now %d)", cmp.Or(s.PlayerSteps(), s.steps()))
		if cmp.Or(s.MaxSteps, s.NeededSteps) == 0 {
			advice = "That is the safety limit. If the model loops, set a lower agent.max_steps to save time, and otherwise a higher one"
		}
	case limit == rollout.StopMaxTokens && budget != "":
		advice = "Raise " + budget
	case limit == rollout.StopContextFull:
		advice = s.FullContextAdvice()
	}
	advice = s.Language.Say(advice)
	if invalid := t.Limits.InvalidCallAdvice(limit); invalid != "" {
		advice = invalid + InvalidCallExample(&t.Ends)
	}
	text := fmt.Sprintf("%d of %d rollouts%s ended at the limit %s. %s", lost, all, OfSource(s.Source), name, advice)
	l := LossOfRollouts(notice.LimitReached, "rollouts "+s.Source, lost, all, text)
	// A user sets a limit of steps to end the rollouts that have lost their way. That is its purpose while most
	// rollouts get by without it.
	_, limited := tally.MainLimit(ended)
	otherLimits := Loss{Lost: limited - lost, All: all}
	l.isExpected = limit == rollout.StopMaxSteps && s.hasChosenSteps() && 2*limited <= all && !otherLimits.Matters()
	return l
}

// subAgentLoss counts the sub-agents that their most frequent limit has ended.
func (s Limits) subAgentLoss(t *tally.Ends, warnings *notice.Channel) Loss {
	limit, lost := mainLimit(t.SubAgents, t.SubAgentCount(), warnings)
	advice := "Raise `max_tokens` of `ask`"
	switch budget := s.TokenBudget(); {
	case limit == rollout.StopMaxSteps:
		advice = "Raise `steps` of `ask`"
	case limit == rollout.StopContextFull:
		advice = "Nothing folds inside a sub-agent: give it a smaller task"
	case budget != "":
		advice += " or " + s.Language.Say(budget) // a sub-agent's stop reason is the same for both
	}
	advice = cmp.Or(t.Limits.SubAgentCalls.Advice(), advice)
	text := fmt.Sprintf("%d of %d sub-agents%s ended at the limit %s, without a whole answer. %s", lost, t.SubAgentCount(), OfSource(s.Source), limit, advice)
	l := LossOfRollouts(notice.LimitReached, "sub-agents "+s.Source, lost, t.SubAgentCount(), text)
	l.Rollouts = min(lost, t.Finished)
	return l
}

// mainLimit returns the most frequent limit among stop reasons, and how many of all it has ended. A job that stops at
// this warning counts them only if limits have ended more than half, as docs/reference/warnings.md says.
func mainLimit(stops map[rollout.StopReason]int, all int, warnings *notice.Channel) (limit rollout.StopReason, lost int) {
	limit, limited := tally.MainLimit(stops)
	if warnings.StopsAt(notice.LimitReached) && 2*limited <= all {
		return limit, 0
	}
	return limit, stops[limit]
}

// InvalidCallExample returns a sentence with the error of one invalid call, or "". The error can quote the model, so
// it stands in quotes.
func InvalidCallExample(t *tally.Ends) string {
	if t.FirstInvalidCall == "" {
		return ""
	}
	return fmt.Sprintf(". One error was %.240q", t.FirstInvalidCall)
}

// hasFixedHorizon reports whether rollouts are meant to use all turns of agent.max_steps. That holds if the limit is 1.
// It also holds if the user has chosen the limit, no fold has used up a turn, and most rollouts that reach the limit
// get a reward.
func (s Limits) hasFixedHorizon(l tally.Limits) bool {
	return s.steps() == 1 || s.hasChosenSteps() && l.FoldSteps == 0 && 2*l.Rewarded > l.Ended[rollout.StopMaxSteps]
}

func (s Limits) steps() int { return cmp.Or(s.MaxSteps, s.defaultSteps()) }

func (s Limits) defaultSteps() int { return cmp.Or(s.NeededSteps, agent.DefaultMaxSteps) }

func (s Limits) hasChosenSteps() bool { return s.steps() != s.defaultSteps() }

// FullContextAdvice says what keeps the rollouts within the model's window, in the language of a job file.
func (s Limits) FullContextAdvice() string {
	switch {
	case !s.HasTurns:
		return "The task and its reply fill the model's window, so give the model a larger one"
	case s.HasManager:
		return "They fill the model's window: let `context` fold earlier, as in `focus help folds`"
	}
	return "They fill the model's window: add a fold with `context: summarize`"
}

// TokenBudget names the key that limits the tokens of several replies, or returns "". The response has the sampled
// tokens and the observations, so either of two budgets can end first only if that of the response is larger.
func (s Limits) TokenBudget() string {
	sampled := fmt.Sprintf("agent.max_rollout_tokens (now %d)", s.MaxRolloutTokens)
	response := fmt.Sprintf("agent.max_response_tokens (now %d)", s.MaxResponseTokens)
	if s.IsUnderPlugIn {
		response = fmt.Sprintf("agent.max_response_tokens (now %d; under TRL, raise max_completion_length)", s.MaxResponseTokens)
	}
	switch {
	case s.MaxResponseTokens == 0 && s.MaxRolloutTokens == 0:
		return ""
	case s.MaxResponseTokens == 0:
		return sampled
	case s.MaxRolloutTokens == 0 || s.MaxResponseTokens <= s.MaxRolloutTokens:
		return response
	}
	return sampled + " or " + response
}
