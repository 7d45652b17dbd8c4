package method

import (
	"focus/search"
	"focus/search/credit"
)

// OwnSearch is the allocator of a search that a user has written as one function, in Python or in Go.
type OwnSearch interface {
	ReadsRewards() bool
	Memory() SearchMemory
	// ShareState gives the search the same state of each task as the estimator m. Call it before the first tree.
	ShareState(m credit.Method)
	// JudgeRehearsal gets the error of the search on made-up turns, and returns nil if the job may start all the same.
	JudgeRehearsal(error) error
}

// OwnSearchOf returns the search of a strategy if a user has written it as one function, and else nil.
func OwnSearchOf(s search.Strategy) OwnSearch {
	if len(s.Passes) == 0 {
		return nil
	}
	own, _ := s.Passes[0].Allocator.(OwnSearch)
	return own
}

// JudgeRehearsal implements [OwnSearch].
func (f *function) JudgeRehearsal(err error) error {
	return f.afterRehearsal(err, "made-up turns", "A task in which that happens is not trained")
}
