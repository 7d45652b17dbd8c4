package engine

import (
	"errors"
	"slices"

	"focus/internal/turn/scoring"
	"focus/rollout"
)

// needsEnv reports whether the group must be played again, because a reward of a rollout needs the live environment and
// got none. That can happen once for each reward. After that it is an ordinary failure, so the group comes to an end.
func (a *openGroup) needsEnv(s *rollout.State) bool {
	lacks := func(f *rollout.Failure) bool { return f != nil && errors.Is(f, scoring.ErrNeedsEnv) }
	// A reward that is only recorded causes no second play, because tools that run twice could change the
	// other rewards.
	isMissed := func(p rollout.Part) bool { return lacks(p.Failure) && !p.Uncounted }
	// The rollout's own failure counts too, because the check of a solved conversation passes the failure of its reward
	// on to the rollout.
	found := lacks(s.Failure) || slices.ContainsFunc(s.Parts, isMissed)
	return found && a.tries.forEnv < len(a.Rewards)
}

// playsOnce reports whether the log may answer in place of the environment.
func (at *expansionRun) playsOnce() bool { return at.can.PlayOnce && !at.needsSession }
