package program

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"focus/agent"
	"focus/cmd/internal/program/gateway"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// branchRecord is what the branches of a rollout need to replay it. The run's log keeps it, and it never changes.
type branchRecord struct {
	// Play is a random id of this run of the program. Another run of the same rollout can leave other files.
	Play string
	// Seed is that of the program's random numbers. All branches of a rollout have the same, so that they draw as it did.
	Seed    int64 `json:",omitempty"`
	Gateway *gateway.Record
	Notes   []fileRecord
	Git     gitDates `json:",omitzero"`
}

// branchPoint is a place in a rollout at which a branch can start. A checkpoint keeps it in State.Env.
type branchPoint struct {
	*branchRecord
	// turns has the turns of the checkpoint, and then the first turn that a branch samples again.
	turns []*rollout.Turn
	fork  gateway.Fork
}

// branchPointOf returns the branch point of an expansion, or nil at the root.
func branchPointOf(x agent.Expansion) *branchPoint {
	if x.From == nil {
		return nil
	}
	from, _ := x.From.Env.(*branchPoint)
	return from
}

// past returns what the gateway replays for a branch from this point. It is empty if p is nil.
func (p *branchPoint) past() gateway.Past {
	if p == nil {
		return gateway.Past{}
	}
	return p.Gateway.PastAt(p.turns, p.fork)
}

// parentState returns the hashes of the parent's files at the branch point, and the time that its program had spent by
// then.
func (p *branchPoint) parentState() (files map[string]string, spent time.Duration) {
	files = map[string]string{}
	for _, n := range p.Notes {
		// Each record has only what has changed since the one before.
		maps.Copy(files, n.Files)
		spent = n.Time
		if n.Reply == p.fork.Record.ID {
			break
		}
	}
	return files, spent
}

// lineageOf returns the place of an expansion in its tree. A logged rollout is used only if it has the same place.
// notes is the record that is logged with the rollout, or read from the log.
func lineageOf(x agent.Expansion, notes *branchRecord) lineage {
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

// droppedBranch returns the final state of a branch that has not reproduced its parent. It has no score.
func droppedBranch(from rollout.State, m *gateway.Mismatch) rollout.State {
	from.Env = nil
	from.Counts = map[string]int{string(tally.GroupDropped.Of(m.Reason)): 1}
	return from.Ended(rollout.StopFailed, &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: blame.NotReproduced + m.Reason, Detail: m.Detail})
}

// playPast plays an expansion that is to end after some decisions. A program cannot stop on the way, so it plays to its
// end. The path has the first branch point after that many requests, if there is one, and the end.
func (p *Player) playPast(ctx context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
	requests := x.Decisions + branchPointOf(x).requests()
	x.Decisions = 0
	x.Keep = true
	path, err := p.Play(ctx, x)
	for _, c := range path {
		if c.Branchable && c.State.Env.(*branchPoint).requests() >= requests {
			return []agent.Checkpoint{c, path[len(path)-1]}, err
		}
	}
	return path[max(0, len(path)-1):], err
}

// requests counts the replies that the program has got before the branch point, of all its agents. It is 0 if p is nil.
func (p *branchPoint) requests() (n int) {
	if p == nil {
		return 0
	}
	for _, t := range p.Gateway.Turns[:p.fork.Shared] {
		if t.ID != "" {
			n++
		}
	}
	return n
}

// rolloutLog returns the log that keeps the finished rollout of an expansion, or nil. A branch inherits the state of the
// context manager, which no log has. So after a resume, such a tree is played again with the logged replies.
func (p *Player) rolloutLog(x agent.Expansion) *replies.Answers {
	if p.Folds() && (x.Keep || x.From != nil) {
		return nil
	}
	return x.Log
}

// seedOf returns the seed of the program's random numbers in an expansion.
func (p *Player) seedOf(x agent.Expansion) int64 {
	if from := branchPointOf(x); from != nil {
		return from.Seed
	}
	return rollout.DeriveSeed("program", strconv.FormatInt(p.job.Agent.Seed, 10), string(x.Task.Key()), x.Branch)
}

// recordOf returns what branches need of an execution whose session has ended.
func recordOf(t *execution) branchRecord {
	r := branchRecord{Play: rand.Text(), Seed: t.seed, Gateway: t.session.Record(), Notes: t.workspace.notes, Git: t.git}
	r.Gateway.Exact = t.attempt == nil
	return r
}

// checkpoints returns a checkpoint for each branch point of a rollout, and then one for its end. All of them share
// their first turns with x.From.
func (p *Player) checkpoints(x agent.Expansion, end rollout.State, r *branchRecord) (path []agent.Checkpoint) {
	s := rollout.State{}
	turns := slices.Collect(end.Turns())
	if x.From != nil {
		s = *x.From
	}
	s.Task = x.Task
	s.Branch = x.Branch
	s.Seed = end.Seed
	for _, f := range r.Gateway.Forks(turns) {
		s = extendedTo(s, turns[:f.Shared])
		s.Env = &branchPoint{r, turns[:f.Shared+1], f}
		s.Messages = f.Request.Conversation.Messages.Truncate(f.Request.Covers - 1)
		s.Rewrites = f.Rewrites
		if version := f.Request.ContextVersion; version > s.ContextVersion {
			// The context was compacted since the last point. SparseCheckpoints branches right here.
			s.ContextVersion = version
			s.Compactions = version
			s.CompactedAt = f.Shared
		}
		if where := p.job.Agent.BranchPoints; where == nil || where.Branchable(s) {
			path = append(path, agent.Checkpoint{State: s, Branchable: true, Replay: countToolCalls(turns[:f.Shared])})
		}
	}
	return append(path, agent.Checkpoint{State: withLogOf(extendedTo(s, turns), end)})
}

// extendedTo appends to s those of a rollout's first turns that it lacks.
func extendedTo(s rollout.State, turns []*rollout.Turn) rollout.State {
	for s.Len() < len(turns) {
		s = s.WithTurn(turns[s.Len()])
	}
	return s
}

// withLogOf returns the final state end, but with the list of turns of s. Both have equal turns, and the list of s
// shares its memory with the earlier checkpoints.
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
	s.Answer = end.Answer
	s.Counts = end.Counts
	s.Rewrites = end.Rewrites
	s = foldnotes.WithDiscardedOf(&s, &end)
	return s.WithTurn() // the turns account for all these messages
}

// countToolCalls returns the number of tool calls in these turns.
func countToolCalls(turns []*rollout.Turn) (calls int) {
	for _, t := range turns {
		if t.Transition != nil {
			calls += t.Transition.ToolCalls
		}
	}
	return calls
}
