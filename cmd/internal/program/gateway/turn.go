package gateway

import (
	"time"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/policy"
	"focus/rollout"
)

// turn is one request for a reply, and what became of it. The lock of the [scheduler] guards the fields that change.
type turn struct {
	// id is the id of the reply. The ids of calls and items that the program gets contain it.
	id string
	// req is the request without its messages, which the forest holds.
	req wire.Request
	// shaping holds the template variables, shown tools, format and prefill of the request.
	shaping *shaping
	// changesHeader says that a prefill or a forced call has changed the last tokens of the chat template's prompt.
	// idsDiffer says that the reply's token ids do not form the reply that the program got; see [Model.idsDiffer]. In
	// both cases, the ids of the reply fit into no other prompt.
	changesHeader, idsDiffer bool
	// lastMessage is the node of the last message of the request.
	lastMessage *node
	// history has the messages of the request, if a later request can refer to them by previous_response_id or by a
	// thread.
	history []wire.Message
	prompt  policy.Prompt
	// expectedTokens is the length of the prompt that a stream announces if it must begin before the reply is there.
	expectedTokens int
	// choices has all turns of the request, and choice is the position of this one among them.
	choices []*turn
	choice  int

	// anchor is the turn whose ids the prompt continues. It is nil if the whole prompt was rendered from text.
	anchor *turn
	// predecessor is the turn that the request builds on in any way. That is often the anchor. It can also be
	// a turn whose reply the program has edited or left out, or a fold.
	predecessor *turn
	// outcome says what the program has done to the last reply in the history of the request.
	outcome outcome

	// requestedAt and repliedAt are the times of the request and of the end of its generation, on the clock of the
	// [scheduler]. repliedAt is 0 until then.
	requestedAt, repliedAt int
	// waiters counts the open requests that wait for the reply: the first one and its retries.
	waiters int
	// leftAt is the time on that clock at which the program last stopped waiting for the reply, or 0. requestTime and
	// leftTime are real times.
	leftAt                int
	requestTime, leftTime time.Time
	// openAtEnd says that the program has ended while it waited for the reply. delayedAnother says that it has given up
	// another request, which had to wait for this generation.
	openAtEnd, delayedAnother bool
	// released is closed when the program may get the reply or the error. tied says that it could get the reply to
	// another request at the same moment.
	released chan struct{}
	tied     bool

	// parentReply is the recorded reply, if a branch replays the turn. Its Turn belongs to the parent, and must
	// not change. parentIndex is the position of that turn in the parent's log.
	parentReply *agent.Taken
	parentIndex int
	// parentScores has the logprobs that the parent's program got for a replayed turn. It may be nil.
	parentScores *policy.Scores
	// startsBranch says that this is the first turn that a branch samples itself.
	startsBranch bool

	// done is closed when the generation has ended. The fields from here to workspaceRecorded are set by then.
	done chan struct{}
	*agent.Taken
	reply     wire.Reply
	replyNode *node
	err       error
	// scores has the logprobs for which the policy had to score the reply after sampling it. It may be nil.
	scores *policy.Scores
	// plainEnd is the sampled text at the end of a Completions reply that the program does not get, such as a stop
	// string.
	plainEnd string
	// workspaceRecorded says that the workspace was recorded before the reply, and allows a branch there.
	workspaceRecorded bool

	// delivered says that the last byte of the reply was handed to a connection.
	delivered bool
	// used says that a later request builds on the reply in any way.
	used bool
	// shownToOther says that a request for a model that is not the trained policy holds the text of the reply.
	shownToOther bool
	// continued says that a later request has this turn as its anchor.
	continued bool
	// nextCancelled says that a request which continued this turn was cancelled before it got a reply.
	nextCancelled bool
	// repeatedBy is the last turn in which the same agent sent the same history again, after it had this reply. If that
	// request has several choices, it is the first choice.
	repeatedBy *turn

	folding
	placement
}

// placement is where a turn stands in the finished rollout. It is set when the session ends.
type placement struct {
	// isFold says that the turn compacts a conversation. foldAccepted says that the program went on with its summary.
	isFold, foldAccepted bool
	// unusedReason says why the reply is not trained. It is empty if the reply is trained.
	unusedReason rollout.UnusedReason
	// previousStep is the turn before, if the agent keeps no history.
	previousStep *turn
	// mainRank says how well the turn fits as the end of the main conversation; see [mainChoice.rank].
	mainRank int
	// firstOfAgent is the first turn of the same agent. depth counts the predecessors back to that turn, and
	// contextVersion the accepted folds among them.
	firstOfAgent          *turn
	depth, contextVersion int
	// agent is the name of the turn's agent in the dataset. It is empty for the main agent.
	agent string
	// isBranchPoint says that a branch can start before the turn. pointsSoFar counts the branch points up to
	// and including this turn.
	isBranchPoint bool
	pointsSoFar   int
	// row is the number of the training sequence that has the turn, as in [rollout.Conversation.Number].
	row int
}

// hasReply reports whether the generation has ended with a reply.
func (t *turn) hasReply() bool { return t.replyNode != nil }

// hasCalls reports whether the reply calls a tool.
func (t *turn) hasCalls() bool { return len(t.reply.Calls) > 0 }

// isReplayed reports whether the reply is the parent's, and was not sampled in this session.
func (t *turn) isReplayed() bool { return t.parentReply != nil }

// isSubagent reports whether a header of Claude Code or Codex says that a subagent asks.
func (t *turn) isSubagent() bool { return t.req.Agent != "" }

// isTrained reports whether the reply is trained. It is known when the session has ended.
func (t *turn) isTrained() bool { return t.unusedReason == "" }

// anchorID returns the id of the anchor, or an empty string.
func (t *turn) anchorID() string {
	if t.anchor == nil {
		return ""
	}
	return t.anchor.id
}

// anchors yields the earlier turns whose token ids the prompt continues, the newest first.
func (t *turn) anchors(yield func(*rollout.Turn) bool) {
	for a := t.anchor; a != nil; a = a.anchor {
		if !yield(a.Turn) {
			return
		}
	}
}

// boolToInt returns 1 for true, so that a condition can be part of a rank.
func boolToInt(condition bool) int {
	if condition {
		return 1
	}
	return 0
}
