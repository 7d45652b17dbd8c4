package job

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"focus/cmd/internal/engine/tally"
	"focus/cmd/internal/job/method"
	"focus/cmd/internal/job/rundir"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// The run warns if more than one in cutShare of its rollouts has a truncated reply.
const cutShare = 10

// warnOfLimits warns, for each source, of the limits that truncate its replies or end its rollouts or sub-agents.
func (r *running) warnOfLimits(p rundir.Progress) {
	channel := r.live.Plan.Warnings
	areEnough := func(n int) bool { return n >= enoughEnds || p.InFlight == 0 }
	for _, s := range r.live.Sources {
		t, ofSource := &p.Tally, ""
		if name := s.Plan.Source; name != "" {
			t = p.Sources[name]
			ofSource = " of " + name
		}
		if t == nil {
			continue
		}
		if p.InFlight > 0 {
			ofSource += " so far" // the run keeps this text, and its counts do not grow
		}
		// An evaluation reports its truncated replies itself.
		if areEnough(t.Finished) && !r.Evaluates {
			channel.Warn(notice.ReplyCut, s.cutWarning(t, ofSource))
		}
		if areEnough(t.Scored + t.WithoutScore()) {
			channel.WarnAbout(notice.LimitReached, "rollouts "+s.Plan.Source, s.limitWarning(t, ofSource))
		}
		if areEnough(t.SubAgentCount()) {
			channel.WarnAbout(notice.LimitReached, "sub-agents "+s.Plan.Source, s.subAgentWarning(t, ofSource))
		}
		channel.WarnAbout(notice.LimitReached, "nesting "+s.Plan.Source, nestingWarning(t, ofSource))
	}
}

// cutWarning returns a warning if many rollouts of the source have a truncated reply. Otherwise the result is empty.
func (s *Source) cutWarning(t *tally.Tally, ofSource string) string {
	if t.Cut*cutShare <= t.Finished {
		return ""
	}
	limits := s.needs.limit(s.Plan.Config.Agent)
	if a, isLoop := s.Player.(loop); isLoop {
		limits.MaxTokens = a.MaxReplyTokens()
	}
	advice := "Raise " + replyLimits(limits)
	if path := method.ManagerWithLimit(s.agent.Context, limits.MaxTokens); path != "" {
		advice = fmt.Sprintf("Raise max_tokens of the context manager %s (now %d)", path, limits.MaxTokens)
	}
	for _, key := range tokenBudgets(limits) {
		advice += " or " + key
	}
	if s.Plan.hasProgram() {
		advice += " or the max_tokens that the program asks for"
	}
	advice += ": a model that reasons needs thousands"
	if 2*t.Stops[rollout.StopContextFull] > t.Cut {
		advice = t.Limits.Cure(rollout.StopContextFull)
	}
	if invalid := t.Limits.InvalidBeforeCut.Advice(t.Cut); invalid != "" {
		advice = invalid + invalidCallExample(t)
	}
	if 2*t.Loops.Replies > t.Cut {
		advice = fmt.Sprintf("%d replies end in a loop, where more tokens do not help; see \"Loops\" in `focus help jobs`", t.Loops.Replies)
	}
	return fmt.Sprintf("%d of %d rollouts%s have a truncated reply. %s. credit.overlong says how they are trained", t.Cut, t.Finished, ofSource, advice)
}

// limitWarning returns a warning if limits have ended most rollouts of the source between two replies. Otherwise the
// result is empty.
func (s *Source) limitWarning(t *tally.Tally, ofSource string) string {
	ended := maps.Clone(t.Limits.Ended)
	if s.hasFixedHorizon(t.Limits) {
		delete(ended, rollout.StopMaxSteps)
	}
	limit, limited := tally.MainLimit(ended)
	all := t.Scored + t.WithoutScore()
	if 2*limited <= all {
		return ""
	}
	keys := s.needs.limit(s.Plan.Config.Agent)
	name, cure := string(limit), t.Limits.Cure(limit)
	switch budgets := tokenBudgets(keys); {
	case limit == rollout.StopMaxSteps:
		name += fmt.Sprintf(" (now %d)", keys.MaxSteps)
	case limit == rollout.StopMaxTokens && budgets != nil:
		cure = "Raise " + strings.Join(budgets, " or ")
	case limit == rollout.StopContextFull && s.Plan.hasProgram():
		cure = "Let the program compact its conversation earlier, or give the model a larger window"
	}
	if invalid := t.Limits.InvalidCallAdvice(limit); invalid != "" {
		cure = invalid + invalidCallExample(t)
	}
	return fmt.Sprintf("%d of %d rollouts%s ended at the limit %s. %s", ended[limit], all, ofSource, name, cure)
}

// invalidCallExample returns a sentence with the error of one invalid call, or "". The error can quote the model, so
// it stands in quotes.
func invalidCallExample(t *tally.Tally) string {
	if t.First.InvalidCall == "" {
		return ""
	}
	return fmt.Sprintf(". One error was %.240q", t.First.InvalidCall)
}

// hasFixedHorizon reports whether rollouts are meant to use all turns of agent.max_steps. That holds if the limit is 1.
// It also holds if the user has chosen the limit, no fold has used up a turn, and most rollouts that reach the limit
// get a reward.
func (s *Source) hasFixedHorizon(l tally.Limits) bool {
	steps := s.needs.limit(s.Plan.Config.Agent).MaxSteps
	isChosen := steps != s.needs.limit(Agent{}).MaxSteps
	return steps == 1 || isChosen && l.FoldSteps == 0 && 2*l.Rewarded > l.Ended[rollout.StopMaxSteps]
}

// subAgentWarning returns a warning if limits have ended most sub-agents of the source. Otherwise the result is empty.
func (s *Source) subAgentWarning(t *tally.Tally, ofSource string) string {
	limit, limited := tally.MainLimit(t.SubAgents)
	if 2*limited <= t.SubAgentCount() {
		return ""
	}
	var cure string
	switch limit {
	case rollout.StopMaxSteps:
		cure = "Raise `steps` of `ask`"
	case rollout.StopContextFull:
		cure = "Nothing folds inside a sub-agent: give it a smaller task, or lower env.limits.result_bytes"
	case rollout.StopMaxTokens, rollout.StopFoldStuck, rollout.StopTimeLimit:
		cure = strings.Join(append([]string{"Raise `max_tokens` of `ask`"}, tokenBudgets(s.Plan.Config.Agent)...), " or ")
	case rollout.StopAnswered, rollout.StopEnvDone, rollout.StopParseFailures, rollout.StopFoldFailed, rollout.StopRefused,
		rollout.StopPictureToken, rollout.StopProgramFailed, rollout.StopLot, rollout.StopCancelled, rollout.StopFailed:
		// These are no limits.
	}
	cure = cmp.Or(t.Limits.SubAgentCalls.Advice(), cure)
	return fmt.Sprintf("%d of %d sub-agents%s ended at the limit %s, without a whole answer. %s", t.SubAgents[limit], t.SubAgentCount(), ofSource, limit, cure)
}

// nestingWarning returns a warning if a limit on nested sub-agents has refused a question. One refusal is enough,
// because thousands of replies can be sampled before it.
func nestingWarning(t *tally.Tally, ofSource string) string {
	for _, limit := range []rollout.StopReason{method.StopMaxQuestions, method.StopMaxDepth} {
		if n := t.SubAgents[limit]; n > 0 {
			return fmt.Sprintf("the limit %s has refused %d of the nested questions%s, and no key raises it. Give the deepest sub-agents no tool that asks, or lower `steps` of `ask`", limit, n, ofSource)
		}
	}
	return ""
}

// tokenBudgets names the keys of a job that limit the tokens of several replies.
func tokenBudgets(a Agent) (keys []string) {
	if a.MaxRolloutTokens > 0 {
		keys = append(keys, fmt.Sprintf("agent.max_rollout_tokens (now %d)", a.MaxRolloutTokens))
	}
	if a.MaxResponseTokens > 0 {
		keys = append(keys, fmt.Sprintf("agent.max_response_tokens (now %d; under TRL, raise max_completion_length)", a.MaxResponseTokens))
	}
	return keys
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
