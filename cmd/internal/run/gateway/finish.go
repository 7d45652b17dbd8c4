package gateway

import (
	"cmp"
	"slices"
	"strings"

	"focus/cmd/internal/run/tally"
	"focus/rollout"
)

// buildRollout returns the state of a session that has ended. programStop and programFailure say how the
// program has ended.
func (s *Session) buildRollout(programStop rollout.StopReason, programFailure *rollout.Failure) rollout.State {
	// A turn has no reply here only if its generation has panicked.
	turns := slices.DeleteFunc(s.turns, func(t *turn) bool { return !t.hasReply() })
	s.classify(turns)
	replayed := restoreReplayed(turns)

	stop, failure := s.stopReason(programStop, programFailure)
	task := s.taskTextIn(turns)
	linkSteps(turns, task)
	groupByAgent(turns)
	choice := newMainChoice(turns, task, s.model.mainName)
	main := findMainTurn(turns)
	// A program that was cut short may have been inside a subagent. One that has ended by itself has not: its
	// call without a result is, for example, a call of a tool "submit".
	if main != nil && stop != rollout.StopAnswered {
		main = waitingCaller(turns, main)
	}
	nameAgents(turns, main)

	state := rollout.NewState(s.expansion.Task, nil, nil, nil)
	if main != nil {
		if choice.isUncertain(main) {
			tally.UncertainMain.Set(s.counts, 1)
		}
		state.Seed = seedMessages(main)
		state.Messages = main.replyNode.modelHistory
		state.ContextVersion = main.contextVersion
		state.Compactions = main.contextVersion
	}
	log := s.orderLog(turns, replayed, main)
	if main != nil {
		choice.placeInEpisode(main)
	}
	for _, t := range log {
		state = state.WithTurn(t.logEntry())
	}
	state.Branch = s.expansion.Branch
	state.Counts = s.counts

	// The infrastructure has failed. The state stays open, so that nothing scores it.
	if s.err != nil {
		return state
	}
	if s.unserved != nil {
		return state.Ended(rollout.StopFailed, s.unserved)
	}
	if main == nil {
		return state.Ended(rollout.StopFailed, s.failureWithoutTurn(programFailure))
	}
	state = state.Ended(stop, failure)
	s.model.textAgent.MarkCut(&state)
	return state
}

// classify finds the folds and the replies that are not trained, and counts the turns for the summary.
func (s *Session) classify(turns []*turn) {
	// The folds come first, because a summary that the program goes on with counts as used.
	markFolds(turns)
	for i, t := range turns {
		t.unusedReason = t.whyUnused(turns[i+1:])
		// Such a request only looks like a first one. The summary must warn that the program rewrites its history.
		if t.outcome == outcomeFirst && slices.ContainsFunc(turns[:i], t.appendsReplyAsText) {
			t.outcome = outcomeChanged
		}
		// The parent has counted its own turns.
		if !t.isReplayed() {
			s.countTurn(t)
		}
	}
}

// appendsReplyAsText reports whether the last message of t is that of an earlier turn with the reply of that turn
// behind it. Some programs keep their whole history in one message: "Q" becomes "Q Thought: … Observation: …".
func (t *turn) appendsReplyAsText(earlier *turn) bool {
	if t.lastMessage.parent != earlier.lastMessage.parent || len(strings.TrimSpace(earlier.reply.Text)) < shortestQuote {
		return false
	}
	added, begins := strings.CutPrefix(t.lastMessage.message.Content, earlier.lastMessage.message.Content)
	return begins && strings.Contains(added, strings.TrimSpace(earlier.reply.Text))
}

// countTurn counts a turn by its outcome, and its sampled ids by whether they are trained.
func (s *Session) countTurn(t *turn) {
	tally.GroupTurns.Of(string(t.outcome)).Add(s.counts, 1)
	if t.prompt.Rewrote {
		tally.CountTemplateForks.Add(s.counts, 1)
	}
	tokens := tally.CountTrained
	if !t.isTrained() {
		tokens = tally.GroupTokens.Of(string(t.unusedReason))
	}
	tokens.Add(s.counts, len(t.Turn.Sampled()))
	switch {
	case t.Dropped > 0 && t.Stop == "":
		tally.CountAfterCall.Add(s.counts, t.Dropped)
	case t.Dropped > 0:
		tally.CountAfterStop.Add(s.counts, t.Dropped)
	}
}

// stopReason returns why the rollout has ended. The session knows some causes of which the program's end is only
// the effect.
func (s *Session) stopReason(programStop rollout.StopReason, programFailure *rollout.Failure) (rollout.StopReason, *rollout.Failure) {
	// A program often crashes when its request is refused at the end of the budget. The budget is the reason.
	if s.limit != "" {
		return s.limit, nil
	}
	// The same holds if its last prompt was too long, or the chat template refused a reply in it. But a program that
	// ran on until its time was up did not end because of the refusal.
	if s.lastRefusal != nil && programStop != rollout.StopTimeLimit {
		return rollout.StopReason(s.lastRefusal.Cause), s.lastRefusal
	}
	return programStop, programFailure
}

// seedMessages returns the messages of the main conversation before its first reply.
func seedMessages(main *turn) []rollout.Message {
	history := main.replyNode.modelHistory.AppendTo(nil)
	// The assistant messages of a few-shot example have no sampled ids, and belong to the prompt.
	end := slices.IndexFunc(history, func(m rollout.Message) bool { return m.Sampled != nil })
	if end < 0 {
		end = slices.IndexFunc(history, func(m rollout.Message) bool { return m.Role == rollout.RoleAssistant })
	}
	return history[:end]
}

// failureWithoutTurn says why a rollout has no trained turn. The program has used no reply, so the policy cannot
// be the cause. For example, the program is not installed. That must not look like the reward 0.
func (s *Session) failureWithoutTurn(programFailure *rollout.Failure) *rollout.Failure {
	noTurn := &rollout.Failure{Cause: "no_turn", Detail: "the program ended before it got a reply from the model"}
	failure := *cmp.Or(s.lastRefusal, programFailure, noTurn)
	failure.Class = rollout.FailureInfrastructure
	return &failure
}
