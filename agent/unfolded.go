package agent

import (
	"cmp"
	"maps"
	"math"
	"slices"

	contexts "focus/context"
	"focus/internal/turn/branchdata"
	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// This file lets a rollout go on unfolded after unusable notes; see [Config].MaxFoldFailures.

const (
	// firstNotesPenalty is subtracted from the return for a rollout's first unusable notes. Each further penalty is half
	// of the one before. Otherwise their sum could outweigh a success, and giving up early would be the best move.
	firstNotesPenalty = 0.1
	// attemptsAtOnce is how often a fold is tried without a reply in between, unless MaxFoldFailures is set. The rollout
	// then goes on without that fold.
	attemptsAtOnce = 8
)

// foldFailures counts the consecutive failed folds of each context manager, by the manager's position in its list.
type foldFailures map[int]int

func (st *step) setFoldFailures(m *compactor, n int) {
	before := branchdata.Get[foldFailures](st.state)
	if before[m.position] == n {
		return
	}
	all := foldFailures{}
	maps.Copy(all, before)
	all[m.position] = n
	*st.state = branchdata.With(st.state, all)
}

func (st *step) foldFailuresOf(m *compactor) int {
	return branchdata.Get[foldFailures](st.state)[m.position]
}

// mayGoOnUnfolded reports whether a rollout goes on without the fold, after a context manager has got unusable notes.
func (st *step) mayGoOnUnfolded(m *compactor, c *contexts.Compaction, bad *contexts.IncompleteError) bool {
	a := st.agent
	switch {
	case a.followsGiven:
		// A fold between given turns has its own retries; see notesAttempts.
		return false
	case slices.ContainsFunc(bad.Turns, a.endsAtPictureToken):
		return false
	case st.refused || st.lacksRoom(st.window) || st.lacksRoom(st.response):
		// Without the fold, a limit might truncate the next reply, and the environment would take that for the answer.
		return false
	case a.cfg.MaxFoldFailures == 0:
		return true
	case st.foldFailuresOf(m)+1 >= a.cfg.MaxFoldFailures:
		return false
	case len(bad.Turns) == 0:
		// The policy has written no notes at all, so a later try with another seed cannot help.
		return false
	}
	// A fold that must reset the environment's counter of calls cannot be skipped. The environment would refuse
	// whatever the model does next.
	return m.can.MustRelieve == nil || !m.can.MustRelieve(c)
}

// lacksRoom reports whether a limit on tokens leaves too little for one more reply. A tight context of 128,000 tokens
// still has room for many usual replies.
func (st *step) lacksRoom(a allowance) bool {
	return st.isTight(a) && (!st.agent.unchosen.tokens || a.left() < usualReplyTokens)
}

// givesUpFold reports whether a fold has failed so often that the next reply comes before another attempt.
func (st *step) givesUpFold(m *compactor) bool {
	return st.agent.cfg.MaxFoldFailures == 0 && st.foldFailuresOf(m)%attemptsAtOnce == 0
}

// repeatsAtOnce reports whether a fold has just failed before the first reply, and so is tried again at once. Such a
// fold prepares the task. If a manager that reads a document lost its first chunk, the model would answer without any
// of the document.
func (st *step) repeatsAtOnce(m *compactor, failuresBefore int) bool {
	return st.foldFailuresOf(m) > failuresBefore && taskTurns(st.state) == 0 && !st.givesUpFold(m)
}

// discardNotes appends the turns of a failed fold as rejected ones. They cost no step. If the manager had asked to be
// called again, it gets the same call once more. The result is errOnlyAsked, or contexts.ErrDeclined without turns.
func (st *step) discardNotes(m *compactor, bad *contexts.IncompleteError) error {
	if len(bad.Turns) == 0 {
		st.abandonChain(bad)
		return contexts.ErrDeclined
	}
	s := st.state
	turns := folds(s, bad.Turns, rollout.Span{End: s.Messages.Len()}, false)
	last := turns[len(turns)-1]
	last.Issue = cmp.Or(last.Issue, bad.Error())
	last.Penalty -= st.penaltyOfNotes(m, last)
	free := *m
	free.cost = noStep
	st.appendFold(&free, turns)
	st.setAside(turns, st.prompt.Tokens)
	*s = foldnotes.WithDiscarded(s)
	st.setFoldFailures(m, st.foldFailuresOf(m)+1)
	if st.givesUpFold(m) {
		st.abandonChain(bad)
	}
	return errOnlyAsked
}

// abandonChain lets the next reply follow, although a manager may wait for another call. If a limit is the cause, the
// rollout counts as truncated, because the model then answers without the rest of what the manager reads.
func (st *step) abandonChain(bad *contexts.IncompleteError) {
	if chainOf(st.state).isOpen() && bad.Truncated {
		st.state.Truncated = true
	}
	st.endChain()
}

// penaltyOfNotes returns the penalty for unusable notes after which the rollout goes on. last is their last turn. Without
// a penalty, they would share the advantage of a rollout that succeeds in spite of them.
func (st *step) penaltyOfNotes(m *compactor, last *rollout.Turn) float64 {
	// The job has its own rule, the manager has given a penalty already, or the server is the cause.
	if st.agent.cfg.MaxFoldFailures > 0 || last.Penalty != 0 || last.Finish == rollout.FinishAbort {
		return 0
	}
	penalty := math.Ldexp(firstNotesPenalty, -foldnotes.Discarded(st.state).Len())
	if m.can.PenaltyCap != nil {
		penalty = max(0, min(penalty, *m.can.PenaltyCap+st.state.Scores().Penalty))
	}
	return penalty
}
