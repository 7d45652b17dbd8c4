package agent

import (
	"cmp"
	"maps"
	"slices"

	contexts "focus/context"
	"focus/internal/turn/branchdata"
	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// This file lets a rollout go on unfolded after unusable notes; see [Config].MaxFoldFailures.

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
	case st.foldFailuresOf(m)+1 >= a.cfg.MaxFoldFailures:
		return false
	case len(bad.Turns) == 0:
		// The policy has written no notes at all, so a later try with another seed cannot help.
		return false
	case a.followsGiven:
		// A fold between given turns has its own retries; see notesAttempts.
		return false
	case slices.ContainsFunc(bad.Turns, a.endsAtPictureToken):
		return false
	case st.refused || st.isTight(st.window) || st.isTight(st.response):
		// Without the fold, a limit might truncate the next reply, and the environment would take that for the answer.
		return false
	}
	// A fold that must reset the environment's counter of calls cannot be skipped. The environment would refuse
	// whatever the model does next.
	return m.mustRelieve == nil || !m.mustRelieve(c)
}

// repeatsAtOnce reports whether a fold has just failed before the first reply, and so is tried again at once. Such a
// fold prepares the task. If a manager that reads a document lost its first chunk, the model would answer without any
// of the document.
func (st *step) repeatsAtOnce(m *compactor, failuresBefore int) bool {
	return st.foldFailuresOf(m) > failuresBefore && taskTurns(st.state) == 0
}

// discardNotes appends the turns of a failed fold as rejected ones. They cost no step. If the manager had asked to be
// called again, it gets the same call once more.
func (st *step) discardNotes(m *compactor, bad *contexts.IncompleteError) {
	s := st.state
	turns := folds(s, bad.Turns, rollout.Span{End: s.Messages.Len()}, false)
	last := turns[len(turns)-1]
	last.Issue = cmp.Or(last.Issue, bad.Error())
	free := *m
	free.cost = noStep
	st.appendFold(&free, turns)
	st.setAside(turns, st.prompt.Tokens)
	*s = foldnotes.WithDiscarded(s)
	st.setFoldFailures(m, st.foldFailuresOf(m)+1)
}
