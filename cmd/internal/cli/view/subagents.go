package view

import "focus/dataset"

// isOfSubAgent reports whether a row has the turns of a sub-agent.
func isOfSubAgent(s *dataset.Sample) bool { return s.Info.Volatile != nil && s.Info.Volatile.SubAgent }

// showResultsAfterSubAgents moves the result of a call that has started sub-agents below their turns. The steps are in
// the order of time.
func showResultsAfterSubAgents(steps []step) {
	for i, caller := range steps {
		last := i
		for last+1 < len(steps) && steps[last+1].ofSubAgent {
			last++
		}
		// ToolCalls counts only the calls that the environment has run. If it has run all, then the manager has started
		// the sub-agents by itself, after their results.
		callsManager := len(caller.Info.Attempts) > caller.Info.ToolCalls
		if caller.ofSubAgent || last == i || !callsManager {
			continue
		}
		steps[i].complete = func(st *step) {
			caller.complete(st)
			st.AnswerAfterSubAgents = st.Answer != nil
			st.Answer = nil
		}
		completeLast := steps[last].complete
		steps[last].complete = func(st *step) {
			completeLast(st)
			whole := caller
			caller.complete(&whole)
			st.CallersAnswer = whole.Answer
		}
	}
}
