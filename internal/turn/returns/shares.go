// Package returns divides the return of a rollout between its turns and its end.
package returns

import "focus/rollout"

// Shares divides the return of a rollout between its turns and its end. [rollout.State.Scores] alone decides what
// counts: the penalties, the steps and the end add up to [rollout.State.Return].
type Shares struct {
	// Judged says that the rewards of the job replace the rewards of the environment.
	Judged bool
}

// Step returns the share of a sampled turn, without its penalty. It is the same in all branches.
func (d Shares) Step(t *rollout.Turn) float64 {
	if d.Judged {
		return 0
	}
	return stepReward(t.Transition)
}

// Given returns the reward of the given turns, which is a part of [Shares.End].
func (d Shares) Given(s rollout.State) float64 {
	if d.Judged {
		return 0
	}
	return orZero(s.GivenReward())
}

// End returns the rest of the reward. A missing reward counts as 0.
func (d Shares) End(s rollout.State) float64 {
	scores := s.Scores()
	if scores.Step != nil {
		return orZero(scores.Outcome) + stepReward(s.Settled) + orZero(s.GivenReward())
	}
	// The steps do not count, as under `on_error: zero`. Other branches share them, so the end takes them back.
	steps := 0.0
	for t := range s.Turns() {
		steps += d.Step(t)
	}
	return orZero(scores.Outcome) - steps
}

// Outcome is End, or nil if the rollout has no reward.
func (d Shares) Outcome(s rollout.State) *float64 {
	if _, scored := s.Reward(); !scored {
		return nil
	}
	return new(d.End(s))
}

func stepReward(t *rollout.Transition) float64 {
	if t == nil {
		return 0
	}
	return orZero(t.Reward)
}

func orZero(v *float64) float64 {
	if v == nil {
		return 0
	}
	return *v
}
