package method

import (
	"slices"

	"focus/internal/private"
	"focus/rollout"
)

// This file says why a question has ended.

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
	if stop != "" && th.isSubAgent() || stop == private.StopMaxQuestions {
		qs.SubAgents = append(qs.SubAgents, stop)
	}
}

// refusedQuestions returns a stop reason for each question that the worker has refused before this step.
func (s step) refusedQuestions() []rollout.StopReason {
	return slices.Repeat([]rollout.StopReason{private.StopMaxDepth}, s.TooDeep)
}

// withoutStops returns the answers by which the log finds the next decision, and whether they differ from the list.
// The logs of earlier releases know no stop reasons.
func withoutStops(list any) (bare []any, differs bool) {
	all, _ := list.([]any)
	for _, one := range all {
		if a, ok := one.(answer); ok && a.Stop != "" {
			a.Stop = ""
			one = a
			differs = true
		}
		bare = append(bare, one)
	}
	return bare, differs
}
