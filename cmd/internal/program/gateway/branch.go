package gateway

import (
	"time"

	"focus/cmd/internal/program/gateway/wire"
	"focus/policy"
	"focus/rollout"
)

// Record is what a branch needs to know about a finished rollout, in addition to its turns. It can be written as JSON.
type Record struct {
	// Turns has an entry for each turn of the rollout. The entry is empty if no request of the program has the turn.
	Turns []TurnRecord
	// Refused has the errors of the requests that were too long or could not be rendered. The keys come from
	// [turn.position].
	Refused map[string]*wire.Error
	// Others has the requests for other models from before the last branch point.
	Others []OtherRecord `json:",omitempty"`
	// Exact says that the requests are all that a branch can compare, so that similar texts prove nothing.
	Exact bool `json:",omitempty"`

	// These fields are set only with a context manager, and JSON loses them. viewTimes says when each view was begun.
	// beforeFork is set by [Record.PastAt].
	viewTimes  map[*view]int
	forks      []Fork
	beforeFork rollout.State
}

// TurnRecord is what a branch needs of one turn. The log of a run stores it under these field names.
type TurnRecord struct {
	// ID is the id of the turn's reply. Anchor is the id of the earlier reply that the turn's prompt continues, or
	// empty.
	ID, Anchor string
	// Asked is the time of the request on the session's clock. Named says that a header has named a subagent.
	Asked int
	Named bool `json:",omitempty"`
	// Point says that a branch can keep the turns before this one, and sample this one again.
	Point bool `json:",omitempty"`
	// Shape is a hash of the request's schema, prefill, tool_choice and template variables.
	Shape string `json:",omitempty"`
	// Opening counts the tokens of the reply that stand in its prompt, as a prefill does. ChangesHeader says that these
	// tokens have changed the end of the prompt that the chat template wrote.
	Opening       int  `json:",omitempty"`
	ChangesHeader bool `json:",omitempty"`
	// Stop, Rest and Dropped copy the fields of [agent.Taken] that say how a stop string or a limit of calls has cut
	// the reply.
	Stop, Rest []byte `json:",omitempty"`
	Dropped    int    `json:",omitempty"`
	// AsSampled is the text of the reply with its outer blanks. It is empty if it equals the content of the turn's
	// message.
	AsSampled []byte `json:",omitempty"`
	// Scores has the logprobs that the program got, if the policy had to score the reply for them. It is nil if the
	// program got the logprobs from sampling, or none.
	Scores *policy.Scores `json:",omitempty"`

	views []*view
}

// Past is the turns of a rollout up to and including the one at a branch point, and the record of that rollout.
type Past struct {
	Turns []*rollout.Turn
	*Record
}

// togetherWithin is the most time between two requests that a program sends together. They can arrive in either order.
const togetherWithin = 100 * time.Millisecond

// isJoinedBy reports whether a later request was sent together with that of t. It has the given times on the session's
// clock and in reality. A request that comes later while t is open does not count: it would meet only long replies.
func (t *turn) isJoinedBy(requestedAt int, requestTime time.Time) bool {
	return requestedAt < t.repliedAt && requestTime.Sub(t.requestTime) < togetherWithin
}

// markBranchPoints returns the turns before which a branch can start, and gives each turn the number of branch points so
// far. A replay must be able to bring the program to exactly the moment of a branch point. The turns are in the order
// of their requests.
//
// A point must not depend on its own reply or on what follows, so this does not read the [placement] of a turn. For
// example, a reviewer that runs only after a success becomes the main agent. If only the main agent had points, only
// failures would share their weight with a branch.
func markBranchPoints(turns []*turn) (points []*turn) {
	// A replay would deliver a reply that the parent has lost, and the program would take another way.
	lost := map[*turn]bool{}
	// A subagent whose call has no result yet may be changing files in the background.
	workingSubagents := map[string]bool{}
	lastReplyAt := 0
	for i, t := range turns {
		// While two requests are open, timing decides what the program has done, and a replay has another timing.
		earlierRequestsEnded := lastReplyAt < t.requestedAt
		cameAlone := i+1 == len(turns) || !t.isJoinedBy(turns[i+1].requestedAt, turns[i+1].requestTime)
		t.isBranchPoint = t.workspaceRecorded && earlierRequestsEnded && cameAlone && len(lost)+len(workingSubagents) == 0
		if t.isBranchPoint {
			points = append(points, t)
		}
		t.pointsSoFar = len(points)

		lastReplyAt = max(lastReplyAt, t.repliedAt)
		delete(lost, t.predecessor)
		if t.hasReply() && !t.delivered {
			lost[t] = true
		}
		delete(workingSubagents, t.req.Agent)
		if t.isSubagent() && t.hasCalls() {
			workingSubagents[t.req.Agent] = true
		}
	}
	return points
}

// newRecord returns the record of the rollout that the builder has built. log has the turns of its requests.
func (b *rolloutBuilder) newRecord(state rollout.State, log []*turn, calls []*otherCall, refusedPrompts map[string]*wire.Error) *Record {
	record := &Record{Others: otherRecords(b.points, calls), Refused: refusedPrompts, viewTimes: b.viewTimes, forks: b.forks}
	records := map[*rollout.Turn]TurnRecord{}
	for _, t := range log {
		records[t.Turn] = t.record()
	}
	for t := range state.Turns() {
		record.Turns = append(record.Turns, records[t])
	}
	return record
}

// record returns what a branch needs of a request, and of its reply if it has one.
func (t *turn) record() TurnRecord {
	r := TurnRecord{
		ID:     t.id,
		Anchor: t.anchorID(),
		Asked:  t.requestedAt,
		Named:  t.isSubagent(),
		Point:  t.isBranchPoint,

		Shape:         t.shaping.fingerprint(),
		Opening:       t.prompt.Prefill,
		ChangesHeader: t.changesHeader,
		Scores:        t.scores,
		views:         t.views,
	}
	if !t.hasReply() {
		return r
	}
	r.Stop = []byte(t.Stop)
	r.Rest = []byte(t.Rest)
	r.Dropped = t.Dropped
	if t.AsSampled != t.Message.Content {
		r.AsSampled = []byte(t.AsSampled)
	}
	return r
}
