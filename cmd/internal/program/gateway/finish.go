package gateway

import (
	"slices"
	"strings"

	"focus/agent"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// rolloutBuilder turns what a session has recorded into a rollout. It runs after all requests have ended, and needs no lock.
type rolloutBuilder struct {
	model     *Model
	expansion *agent.Expansion
	// taskPrompt is the text of [Session.NoteTaskPrompt], or empty.
	taskPrompt string
	causes     stopCauses
	// counts becomes [rollout.State.Counts]. The builder adds the numbers of turns, tokens and rows.
	counts map[string]int
	// unanswered has the requests that have a view and no reply.
	unanswered []*turn
	// past is empty unless the rollout is a branch. viewTimes is that of the [scheduler].
	past      Past
	viewTimes map[*view]int
	// points has the requests at the branch points, and forks has what the rollout was at each. The builder sets both.
	points []*turn
	forks  []Fork
}

// build returns the rollout, and its turns in the order in which it stores them. It takes the turns in the order of
// their requests. programStop and programFailure say how the program has ended.
func (b *rolloutBuilder) build(turns []*turn, programStop rollout.StopReason, programFailure *rollout.Failure) (rollout.State, []*turn) {
	// A turn has no reply here only if its generation has panicked.
	turns = slices.DeleteFunc(turns, func(t *turn) bool { return !t.hasReply() })
	b.classify(turns)
	replayed := restoreReplayed(turns)

	stop, failure := b.causes.stopReason(programStop, programFailure)
	task := b.taskTextIn(turns)
	linkSteps(turns, task)
	groupByAgent(turns)
	choice := newMainChoice(turns, task, b.model.mainName)
	main := findMainTurn(turns)
	// A program that was cut short may have been inside a subagent. One that has ended by itself has not: its
	// call without a result is, for example, a call of a tool "submit".
	if main != nil && stop != rollout.StopAnswered {
		main = waitingCaller(turns, main)
	}
	nameAgents(turns, main)

	state := rollout.NewState(b.expansion.Task, nil, nil, nil)
	if main != nil {
		if choice.isUncertain(main) {
			tally.UncertainMain.Set(b.counts, 1)
		}
		state.Seed = seedMessages(main)
		state.Messages = main.replyNode.modelHistory
		state.ContextVersion = main.contextVersion
		state.Compactions = main.contextVersion
	}
	log := b.orderLog(turns, replayed, main)
	if main != nil {
		choice.placeInEpisode(main)
	}
	state = b.withLog(state, log)
	if main != nil && !main.isFold {
		state.Answer = 1 + slices.Index(slices.Collect(state.Turns()), main.logEntry())
	}
	state.Branch = b.expansion.Branch
	state.Counts = b.counts

	// The infrastructure has failed. The state stays open, so that nothing scores it.
	if b.causes.err != nil {
		return state, log
	}
	if b.causes.unscoredRefusal != nil {
		return state.Ended(rollout.StopFailed, b.causes.unscoredRefusal), log
	}
	if main == nil {
		return state.Ended(rollout.StopFailed, b.causes.failureWithoutTurn(programFailure)), log
	}
	state = state.Ended(stop, failure)
	b.model.textAgent.MarkCut(&state)
	return state, log
}

// classify finds the folds and the replies that are not trained, and counts the turns for the summary.
func (b *rolloutBuilder) classify(turns []*turn) {
	// The folds come first, because a summary that the program goes on with counts as used.
	markFolds(turns)
	for i, t := range turns {
		t.unusedReason = t.whyUnused(turns[i+1:])
		// A request that pastes an earlier reply into a user message only looks like a first request. The summary must
		// warn that the program rewrites its history.
		if t.outcome == outcomeFirst && slices.ContainsFunc(turns[:i], t.appendsReplyAsText) {
			t.outcome = outcomeChanged
		}
		// The parent of a branch has counted the replayed turns already.
		if !t.isReplayed() {
			b.countTurn(t)
		}
	}
}

// appendsReplyAsText reports whether the last message of a turn is the last message of an earlier turn, with the
// earlier reply appended. Some programs keep their whole history in one message: "Q" becomes "Q Thought: … Observation:
// …".
func (t *turn) appendsReplyAsText(earlier *turn) bool {
	if t.lastMessage.parent != earlier.lastMessage.parent || len(strings.TrimSpace(earlier.reply.Text)) < shortestQuote {
		return false
	}
	added, begins := strings.CutPrefix(t.lastMessage.message.Content, earlier.lastMessage.message.Content)
	return begins && strings.Contains(added, strings.TrimSpace(earlier.reply.Text))
}

// countTurn counts a turn by its [outcome], and its sampled tokens by whether they are trained.
func (b *rolloutBuilder) countTurn(t *turn) {
	tally.GroupTurns.Of(string(t.outcome)).Add(b.counts, 1)
	if t.prompt.Rewrote {
		tally.CountTemplateForks.Add(b.counts, 1)
	}
	tokens := tally.CountTrained
	if !t.isTrained() {
		tokens = tally.GroupTokens.Of(string(t.unusedReason))
	}
	tokens.Add(b.counts, len(t.Turn.Sampled()))
	switch {
	case t.Dropped > 0 && t.Stop == "":
		tally.CountAfterCall.Add(b.counts, t.Dropped)
	case t.Dropped > 0:
		tally.CountAfterStop.Add(b.counts, t.Dropped)
	}
}

// taskTextIn returns the text that shows that a request holds the task. For a task with pictures, that is the prompt
// that the command got, if any request has it. That prompt has the names of the picture files in the middle of the
// [taskText].
func (b *rolloutBuilder) taskTextIn(turns []*turn) string {
	if b.taskPrompt != "" && slices.ContainsFunc(turns, func(t *turn) bool { return t.mentions(b.taskPrompt) }) {
		return b.taskPrompt
	}
	return taskText(b.expansion.Task)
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
