package program

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"focus/agent"
	"focus/cmd/internal/run/gateway"
	"focus/cmd/internal/run/tally"
	"focus/rollout"
)

// record is what the branches of a rollout need, and what the log keeps for them. It never changes.
type record struct {
	// Play names this very play of the rollout, because another one can have other files.
	Play    string
	Gateway *gateway.Record
	Notes   []fileRecord
	Git     gitDates `json:",omitzero"`
}

// branchPoint is a branch point, and the State.Env of its checkpoint.
type branchPoint struct {
	*record
	// turns has those of the checkpoint, and then the one that a branch samples again.
	turns []*rollout.Turn
}

// branchPointOf returns the branch point of an expansion, or nil at the root.
func branchPointOf(x agent.Expansion) *branchPoint {
	if x.From == nil {
		return nil
	}
	from, _ := x.From.Env.(*branchPoint)
	return from
}

func (p *branchPoint) past() gateway.Past {
	if p == nil {
		return gateway.Past{}
	}
	return gateway.Past{Turns: p.turns, Record: p.Gateway}
}

// parentState returns the hashes of the files at the point, and the time that the program had spent.
func (p *branchPoint) parentState() (files map[string]string, spent time.Duration) {
	files = map[string]string{}
	for _, n := range p.Notes {
		// Each record has only what has changed since the one before.
		maps.Copy(files, n.Files)
		spent = n.Time
		if n.Reply == p.Gateway.Turns[len(p.turns)-1].ID {
			break
		}
	}
	return files, spent
}

// lineageOf says what the logged rollout of an expansion must have continued. notes is its record.
func lineageOf(x agent.Expansion, notes *record) lineage {
	l := lineage{Notes: notes}
	if from := branchPointOf(x); from != nil {
		l.From = *x.From
		l.After = fmt.Sprint(from.Play, " ", len(from.turns))
	}
	// A rollout that was logged without branch points cannot stand for one that needs them.
	if x.Keep {
		l.After += " with branch points"
	}
	return l
}

// droppedBranch returns the end of a branch that has not reproduced its parent.
func droppedBranch(from rollout.State, m *gateway.Mismatch) rollout.State {
	from.Env = nil
	from.Counts = map[string]int{string(tally.GroupDropped.Of(m.Reason)): 1}
	return from.Ended(rollout.StopFailed, &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: tally.NotReproduced + m.Reason, Detail: m.Detail})
}

// path returns the branch points of a rollout, and then its end. Their logs share their turns with that of x.From.
func (p *Player) path(x agent.Expansion, end rollout.State, r *record) (path []agent.Checkpoint) {
	s := rollout.State{}
	turns := slices.Collect(end.Turns())
	if x.From != nil {
		s = *x.From
	}
	s.Task = x.Task
	s.Branch = x.Branch
	s.Seed = end.Seed
	for i := s.Len(); i < len(turns); i++ {
		if t := turns[i]; r.Gateway != nil && r.Gateway.Turns[i].Point {
			s.Env = &branchPoint{r, turns[:i+1]}
			s.Messages = t.Conversation.Messages.Truncate(t.Covers - 1)
			if t.ContextVersion > s.ContextVersion {
				// The program has compacted its context. SparseCheckpoints branches right here.
				s.ContextVersion = t.ContextVersion
				s.Compactions = t.ContextVersion
				s.CompactedAt = i
			}
			if where := p.job.Agent.BranchPoints; where == nil || where.Branchable(s) {
				path = append(path, agent.Checkpoint{State: s, Branchable: true, Replay: callsOf(turns[:i])})
			}
		}
		s = s.WithTurn(turns[i])
	}
	return append(path, agent.Checkpoint{State: withLogOf(s, end)})
}

// withLogOf returns the state end with the log of s, which has the same turns.
func withLogOf(s, end rollout.State) rollout.State {
	s.Env = nil
	s.Messages = end.Messages
	s.ContextVersion = end.ContextVersion
	s.Compactions = end.Compactions
	s.CompactedAt = end.CompactedAt
	s.Truncated = end.Truncated
	s.Stop = end.Stop
	s.Failure = end.Failure
	s.Settled = end.Settled
	s.Output = end.Output
	s.Counts = end.Counts
	return s.WithTurn() // the turns account for all these messages
}

func callsOf(turns []*rollout.Turn) (calls int) {
	for _, t := range turns {
		if t.Transition != nil {
			calls += t.Transition.ToolCalls
		}
	}
	return calls
}
