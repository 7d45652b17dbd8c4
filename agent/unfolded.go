package agent

import (
	"cmp"
	"maps"
	"slices"

	contexts "focus/context"
	"focus/internal/branchdata"
	"focus/internal/foldnotes"
	"focus/rollout"
)

// This file lets a rollout go on unfolded after unusable notes; see [Config].MaxFoldFailures.

// foldFailures counts the failed folds of each manager in a row, by its position.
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

// mayGoOnUnfolded reports whether the rollout survives the unusable notes that m has got for c.
func (st *step) mayGoOnUnfolded(m *compactor, c *contexts.Compaction, bad *contexts.IncompleteError) bool {
	a := st.agent
	switch {
	case st.foldFailuresOf(m)+1 >= a.cfg.MaxFoldFailures:
		return false
	case len(bad.Turns) == 0:
		return false // the policy has written nothing, so another seed cannot help
	case a.followsGiven:
		return false // the folds of a start have their own attempts
	case slices.ContainsFunc(bad.Turns, a.endsAtPictureToken):
		return false
	case st.refused || st.isTight(st.window) || st.isTight(st.response):
		return false // a limit might cut the next reply, and the environment would take that for the answer
	}
	// With a spent counter of calls, the environment would refuse whatever the model does next.
	counter, hasCounter := m.Compactor.(interface {
		MustRelieve(*contexts.Compaction) bool
	})
	return !hasCounter || !counter.MustRelieve(c)
}

// repeatsAtOnce reports whether m has just failed before the first reply, and so gets the same offer again. Such a fold
// prepares the task. If a reader lost its first chunk, the model would answer without any of the document.
func (st *step) repeatsAtOnce(m *compactor, failuresBefore int) bool {
	return st.foldFailuresOf(m) > failuresBefore && taskTurns(st.state) == 0
}

// discardNotes appends the turns of a failed fold as rejected ones. They cost no step. An open chain stays open, so its
// manager gets the same call again.
func (st *step) discardNotes(m *compactor, bad *contexts.IncompleteError) {
	s := st.state
	turns := folds(s, bad.Turns, rollout.Span{End: s.Messages.Len()}, false)
	last := turns[len(turns)-1]
	last.Issue = cmp.Or(last.Issue, bad.Error())
	free := *m
	free.price = noStep
	st.appendFold(&free, turns)
	st.setAside(turns, st.prompt.Tokens)
	*s = foldnotes.WithDiscarded(s)
	st.setFoldFailures(m, st.foldFailuresOf(m)+1)
}
