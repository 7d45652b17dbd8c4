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

// ForStopped lets a rollout that [Counters.Reward] has counted also count for the paths that lots have stopped in its
// place. estimated is what it adds to a mean reward, and paths is the number of those paths.
func (c *Counters) ForStopped(s rollout.State, estimated, paths, solvedAbove float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	reward, _ := s.Reward()
	c.t.addReward(estimated - reward)
	if s.Stop == rollout.StopLot {
		return
	}
	if reward > solvedAbove {
		c.t.Successes.ForStopped += paths
	}
	for _, p := range s.Parts {
		if p.Value != nil {
			c.t.reward(p.Name, RewardCount{Weight: p.Weight, Sum: paths * *p.Value})
		}
	}
}
