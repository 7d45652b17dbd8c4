package engine

import (
	"errors"
	"slices"

	"focus/internal/scoring"
	"focus/rollout"
)

// needsEnv reports whether the group must be played again, because a reward of s lacks the object of its environment.
// Each reward can find that out once. After that it is an ordinary failure, so the group comes to an end.
func (a *active) needsEnv(s *rollout.State) bool {
	lacks := func(f *rollout.Failure) bool { return f != nil && errors.Is(f, scoring.ErrNeedsEnv) }
	// An observer goes without, because tools that run twice could change the other rewards.
	isMissed := func(p rollout.Part) bool { return lacks(p.Failure) && !p.Uncounted }
	// The check of a solved conversation passes the failure of its reward on to the rollout.
	found := lacks(s.Failure) || slices.ContainsFunc(s.Parts, isMissed)
	return found && a.tries.forEnv < len(a.Rewards)
}

// treeNeedsEnv is [active.needsEnv] for all rollouts.
func (a *active) treeNeedsEnv() bool {
	for n := range a.search.Tree().Nodes() {
		if a.needsEnv(&n.State) {
			return true
		}
	}
	return false
}

// playsOnce reports whether the log may answer in place of the environment.
func (at *start) playsOnce() bool { return at.can.PlayOnce && !at.needsSession }
