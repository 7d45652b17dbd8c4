package gateway

import (
	"context"
	"slices"
	"sync"

	"focus/agent"
	"focus/cmd/internal/run/gateway/wire"
	"focus/internal/account"
	"focus/policy"
	"focus/rollout"
)

// Workspace is where the program of a rollout that branches runs. The program waits for a reply during each call.
type Workspace interface {
	// Begin is called once, before the first reply.
	Begin(ctx context.Context) error
	// Note records the workspace before a reply, and reports whether a branch can start there.
	Note(ctx context.Context, reply string) (bool, error)
	// Check returns a [*Mismatch] unless the workspace is as the parent's was at the branch point.
	Check(ctx context.Context) error
}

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

// branchState is the part of a session that only rollouts with a workspace have.
type branchState struct {
	workspace Workspace
	// beginWorkspace calls [Workspace.Begin] once.
	beginWorkspace func() error
	// past is empty unless the rollout is a branch.
	past Past
	// toReplay has the positions in past of the turns that the program has not asked for yet, in the order
	// of the parent's requests.
	toReplay []int
	// reachedBranchPoint says that the program has come to the branch point, with the workspace of the parent.
	reachedBranchPoint bool
	// replaying is open until a branch asks for its first new reply.
	replaying account.Span
	// inexact says that a message of the replay was only similar to the parent's.
	inexact bool
	// refusals becomes [Record.Refused].
	refusals map[string]*wire.Error
	record   *Record
}

// isBranch reports whether the rollout begins with the replay of a parent.
func (b *branchState) isBranch() bool { return len(b.past.Turns) > 0 }

// endReplay lets the time from here on count for the program again. The caller holds the lock.
func (b *branchState) endReplay() {
	b.replaying.End()
	b.replaying = account.Span{}
}

// OpenAt is [Gateway.Open] for a rollout that has branch points, or that is a branch of past.
func (g *Gateway) OpenAt(ctx context.Context, m *Model, x agent.Expansion, workspace Workspace, past Past) *Session {
	s := g.Open(ctx, m, x)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(past.Turns) > 0 {
		s.replaying = account.Begin(ctx, account.Replay)
	}
	s.branchState = branchState{workspace: workspace, past: past, refusals: map[string]*wire.Error{}}
	s.beginWorkspace = sync.OnceValue(func() error { return workspace.Begin(s.ctx) })
	s.others.toReplay = past.othersBeforePoint()
	for i := range past.Turns {
		s.toReplay = append(s.toReplay, i)
	}
	slices.SortFunc(s.toReplay, func(a, b int) int { return past.Record.Turns[a].Asked - past.Record.Turns[b].Asked })
	return s
}

// Record returns the record of a session of [Gateway.OpenAt] that is finished.
func (s *Session) Record() *Record { return s.record }

// visitWorkspace records or checks the workspace before the reply of a generation. An error ends the session.
func (s *Session) visitWorkspace(g generation) error {
	if s.workspace == nil {
		return nil
	}
	err := s.recordOrCheckWorkspace(g)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.fail(err)
		return err
	}
	if g.turn.startsBranch {
		s.reachedBranchPoint = true
	}
	return nil
}

func (s *Session) recordOrCheckWorkspace(g generation) error {
	if err := s.beginWorkspace(); err != nil {
		return err
	}
	t := g.turn
	if t.isReplayed() {
		return nil
	}
	// With other files, the branch would solve another task than the parent with which it is compared.
	if t.startsBranch {
		return s.workspace.Check(s.ctx)
	}
	// Recording takes time. It is left out where the request already shows that it can be no branch point.
	if !s.expansion.Keep || !g.mayBeBranchPoint || t.isSubagent() || t.req.Compaction {
		return nil
	}
	var err error
	t.workspaceRecorded, err = s.workspace.Note(s.ctx, t.id)
	return err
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

// newRecord returns the record of the turns, which are in the order of the log.
func (s *Session) newRecord(log []*turn) *Record {
	record := &Record{Others: s.otherRecords(log), Refused: s.refusals}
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
