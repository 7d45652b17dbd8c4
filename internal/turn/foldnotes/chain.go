package foldnotes

import "focus/rollout"

// again is contexts.ReasonAgain, whose package a reader of datasets does not need.
const again = "again"

// InChain reports whether a rewrite of s is one of several that a manager has asked for before one reply. Such a
// manager takes its chunks from outside the context, so its folds are not meant to free any.
func InChain(s *rollout.State, number int) bool {
	if s.Rewrites.At(number).Reason == again {
		return true
	}
	return number+1 < s.Rewrites.Len() && s.Rewrites.At(number+1).Reason == again
}
