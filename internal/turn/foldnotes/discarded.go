package foldnotes

import (
	"focus/internal/turn/branchdata"
	"focus/rollout"
)

// discarded has the last turn of each fold whose notes could not be used, and after which the rollout went on.
type discarded struct{ turns rollout.List[*rollout.Turn] }

// WithDiscarded notes that the last turn of s ends a fold whose notes could not be used.
func WithDiscarded(s *rollout.State) rollout.State {
	return branchdata.With(s, discarded{Discarded(s).Append(s.Last())})
}

// WithDiscardedOf gives s the noted turns of another state with the same turns.
func WithDiscardedOf(s, other *rollout.State) rollout.State {
	if Discarded(other).Len() == 0 {
		return *s
	}
	return branchdata.With(s, discarded{Discarded(other)})
}

// Discarded returns the turns that [WithDiscarded] has noted.
func Discarded(s *rollout.State) rollout.List[*rollout.Turn] {
	return branchdata.Get[discarded](s).turns
}
