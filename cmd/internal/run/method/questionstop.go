package method

import (
	"slices"

	"focus/rollout"
)

// This file says why a question has ended.

// Only a nested question has these stop reasons. It was not asked, because there were too many, or it was too deep.
const (
	StopMaxQuestions rollout.StopReason = "max_questions"
	StopMaxDepth     rollout.StopReason = "max_depth"
)

// isSubAgent reports whether the question can take several turns. A single reply is often cut on purpose, as for a probe.
func (q *question) isSubAgent() bool { return q.Steps > 0 }

// stopAfter returns the stop reason of a thread whose last reply has this action.
func (qs *questions) stopAfter(th *thread, action rollout.Action) rollout.StopReason {
	if th.last().Finish == rollout.FinishLength {
		return qs.limitOf(th.last())
	}
	if th.isSubAgent() && action.Kind() != rollout.ActionText {
		return rollout.StopMaxSteps
	}
	return rollout.StopAnswered
}

func (qs *questions) limitOf(cut *rollout.Turn) rollout.StopReason {
	a, ok := qs.c.Agent.(interface {
		LimitOf(*rollout.Turn) rollout.StopReason
	})
	if !ok {
		return rollout.StopMaxTokens
	}
	return a.LimitOf(cut)
}

func stopOfOtherModel(a answer) rollout.StopReason {
	if a.Truncated {
		return rollout.StopMaxTokens
	}
	return rollout.StopAnswered
}

func (th *thread) endedAs(stop rollout.StopReason) answer {
	a := th.answer()
	a.Stop = stop
	return a
}

// countEnd counts a sub-agent that has ended, and any nested question that was one too many.
func (qs *questions) countEnd(th *thread, stop rollout.StopReason) {
	if stop != "" && th.isSubAgent() || stop == StopMaxQuestions {
		qs.SubAgents = append(qs.SubAgents, stop)
	}
}

// refusedQuestions returns a stop reason for each question that the worker has refused before this step.
func (s step) refusedQuestions() []rollout.StopReason {
	return slices.Repeat([]rollout.StopReason{StopMaxDepth}, s.TooDeep)
}

// withoutStops returns the answers by which the log finds the next decision, and whether they differ from the list.
// The logs of earlier releases know no stop reasons.
func withoutStops(list any) (bare []any, differs bool) {
	return editAnswers(list, func(a *answer) { a.Stop = "" })
}

// withoutLogprobs returns the answers as a release has logged them that gave Python no logprobs.
func withoutLogprobs(list any) (bare []any, differs bool) {
	return editAnswers(list, func(a *answer) {
		a.Stop = ""
		a.Logprobs = nil
	})
}

// editAnswers returns a copy of a list in which the answers to questions are edited, and whether it has any.
func editAnswers(list any, edit func(*answer)) (edited []any, found bool) {
	all, _ := list.([]any)
	for _, one := range all {
		if a, ok := one.(answer); ok {
			edit(&a)
			one = a
			found = true
		}
		edited = append(edited, one)
	}
	return edited, found
}
