package gateway

import (
	"focus/cmd/internal/run/gateway/wire"
	"focus/policy"
	"focus/rollout"
)

// Record is what a branch needs of a finished rollout beside its turns. It can be written as JSON.
type Record struct {
	// Turns has an entry for each turn of the rollout.
	Turns []TurnRecord
	// Refused has the errors of the requests that were too long or could not be rendered, by their position.
	Refused map[string]*wire.Error
	// Others has the requests for other models from before the last branch point.
	Others []OtherRecord `json:",omitempty"`
}

// TurnRecord is what a branch needs of one turn. The log of a run stores it under these field names.
type TurnRecord struct {
	// ID is that of the reply, and Anchor that of the reply which its prompt continues.
	ID, Anchor string
	// Asked orders the requests. Named says that a header has named the agent.
	Asked int
	Named bool `json:",omitempty"`
	// Point says that a branch can keep the turns before this one, and sample this one again.
	Point bool `json:",omitempty"`
	// Shape stands for the schema, prefill, tool_choice and template variables of the request.
	Shape string `json:",omitempty"`
	// Opening counts the ids of the reply that are in its prompt. ChangesHeader is as in a turn.
	Opening       int  `json:",omitempty"`
	ChangesHeader bool `json:",omitempty"`
	// These are as in [agent.Taken].
	Stop, Rest []byte `json:",omitempty"`
	Dropped    int    `json:",omitempty"`
	// AsSampled is empty if it is the content of the message.
	AsSampled []byte `json:",omitempty"`
	// Scores has the logprobs that the program got, unless they are those of the turn.
	Scores *policy.Scores `json:",omitempty"`
}

// Past is the turns of a rollout up to and including the one at a branch point, and the record of that rollout.
type Past struct {
	Turns []*rollout.Turn
	*Record
}

// markBranchPoints finds the turns before which a branch can start, and gives each turn the number of those up to it.
// A replay must be able to bring the program to exactly that moment. The turns are in the order of their requests.
func markBranchPoints(turns []*turn) {
	// blocking has the earlier turns that allow no branch point until a later request builds on them.
	blocking := map[*turn]bool{}
	lastReplyAt := 0
	points := 0
	for i, t := range turns {
		// While two requests are open, timing decides what the program has done, and a replay has another timing.
		earlierOnesEnded := lastReplyAt < t.requestedAt
		nextOneWaited := i+1 == len(turns) || turns[i+1].requestedAt > t.repliedAt
		isMainDecision := t.agent == "" && !t.isFold && t.isTrained()
		t.isBranchPoint = t.workspaceRecorded && isMainDecision && earlierOnesEnded && nextOneWaited && len(blocking) == 0
		if t.isBranchPoint {
			points++
		}
		t.pointsSoFar = points

		lastReplyAt = max(lastReplyAt, t.repliedAt)
		delete(blocking, t.predecessor)
		// A subagent whose call has no result yet may be changing files in the background.
		subagentIsWorking := t.agent != "" && t.isTrained() && t.hasCalls() && !t.isPassedOver()
		// A replay would deliver a reply that the parent has lost, and the program would take another way.
		if subagentIsWorking || !t.delivered {
			blocking[t] = true
		}
	}
}

// newRecord returns the record of a finished rollout. log has its turns in the order in which the rollout stores them.
func newRecord(log []*turn, calls []*otherCall, refusedPrompts map[string]*wire.Error) *Record {
	record := &Record{Others: otherRecords(log, calls), Refused: refusedPrompts}
	for _, t := range log {
		var asSampled []byte
		if t.AsSampled != t.Message.Content {
			asSampled = []byte(t.AsSampled)
		}
		record.Turns = append(record.Turns, TurnRecord{
			ID:      t.id,
			Anchor:  t.anchorID(),
			Asked:   t.requestedAt,
			Named:   t.isSubagent(),
			Point:   t.isBranchPoint,
			Stop:    []byte(t.Stop),
			Rest:    []byte(t.Rest),
			Dropped: t.Dropped,

			Shape:         t.shaping.fingerprint(),
			Opening:       t.prompt.Prefill,
			ChangesHeader: t.changesHeader,
			Scores:        t.scores,
			AsSampled:     asSampled,
		})
	}
	return record
}
