package method

import (
	"slices"

	"focus/rollout"
)

// This file finds the stop reason of a call of `ask`.

// These are the stop reasons of a nested question that was never asked, because there were too many or it was nested
// too deep.
const (
	StopMaxQuestions rollout.StopReason = "max_questions"
	StopMaxDepth     rollout.StopReason = "max_depth"
)

// isSubAgent reports whether the question can take several turns. Only such questions are counted by stop reason,
// because a single reply is often truncated on purpose.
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

// countEnd records the stop reason of a sub-agent that has ended, or of a nested question that exceeded the limit on
// questions.
func (qs *questions) countEnd(th *thread, stop rollout.StopReason) {
	if stop != "" && th.isSubAgent() || stop == StopMaxQuestions {
		qs.SubAgents = append(qs.SubAgents, stop)
	}
}

// refusedQuestions returns [StopMaxDepth] once for each question that the Python worker refused before this step as
// nested too deep.
func (s step) refusedQuestions() []rollout.StopReason {
	return slices.Repeat([]rollout.StopReason{StopMaxDepth}, s.TooDeep)
}

// withoutStops returns the answers without their stop reasons, and whether the list has answers to questions at all.
// The log hashes answers in this form, because the logs of earlier releases have no stop reasons.
func withoutStops(list any) (bare []any, differs bool) {
	return editAnswers(list, func(a *answer) { a.Stop = "" })
}

// withoutLogprobs returns the answers without stop reasons and logprobs, which is how releases that gave Python no
// logprobs hashed them.
func withoutLogprobs(list any) (bare []any, differs bool) {
	return editAnswers(list, func(a *answer) {
		a.Stop = ""
		a.Logprobs = nil
	})
}

// editAnswers returns a copy of a list of answers with edit applied to each answer to a question. It reports whether
// there was such an answer.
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
