package tally

import (
	"focus/internal/text/figures"
	"focus/rollout"
)

// WithScore counts the rollouts with a reward, also those that the mean leaves out.
func (t Tally) WithScore() int {
	return t.Scored + t.Hinted.Scored + t.Probes.Scored + t.Rewind.Branches
}

// LeftOut counts the rollouts that have ended, and are not in the mean reward.
func (t Tally) LeftOut() (l figures.LeftOut) {
	l = l.With(figures.Hinted, t.Hinted.Scored)
	l = l.With(figures.Probe, t.Probes.Scored)
	l = l.With(figures.Apart, t.Rewind.Branches)
	for reason, n := range t.Stops {
		if !reason.Scored() {
			l = l.With(figures.Unscored, n)
		}
	}
	return l.With(figures.Unscored, t.WithoutScore())
}

// RewardApart is [Counters.Reward] for a rollout that the mean leaves out.
func (c *Counters) RewardApart(role figures.Role, s rollout.State, solvedAbove float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.countHack(s)
	reward, scored := c.countFailures(s)
	switch {
	case !scored:
	case role == figures.Hinted:
		c.t.Hinted.count(reward, solvedAbove)
	case role == figures.Probe:
		c.t.Probes.count(reward, solvedAbove)
	default:
		c.t.Rewind.countBranch(reward, solvedAbove)
	}
}

// RewardForStopped adds to the sum of the rewards what a survivor of a lot earns for the paths that were stopped.
func (c *Counters) RewardForStopped(reward float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Reward += reward
}
