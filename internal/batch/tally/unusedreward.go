package tally

import "focus/rollout"

// UnusedReward counts the rewards of an environment that the job's own rewards have replaced.
type UnusedReward struct {
	Scored int     `json:"scored"`
	Sum    float64 `json:"sum"`
	// NotZero counts the rollouts that have lost something. A game without rewards still returns 0 from `step`.
	NotZero int `json:"not_zero"`
}

func (u *UnusedReward) add(o UnusedReward) {
	u.Scored += o.Scored
	u.Sum += o.Sum
	u.NotZero += o.NotZero
}

// UnusedReward counts what the environment has given to a rollout, for a job whose rewards do not read that.
func (c *Counters) UnusedReward(s rollout.State) {
	s.Parts = nil
	v, ok := s.Reward()
	if !ok {
		return
	}
	one := UnusedReward{Scored: 1, Sum: v}
	if v != 0 {
		one.NotZero = 1
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.UnusedEnvReward.add(one)
}
