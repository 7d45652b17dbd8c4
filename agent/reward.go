package agent

import (
	"fmt"
	"math"

	"focus/internal/fault/blame"
	"focus/rollout"
)

// rewardError says that the environment gave a reward that is NaN, infinite or too large.
// The rollout counts as failed, because nothing can be learned from it.
type rewardError struct{ reward float64 }

func (e *rewardError) Error() string {
	return fmt.Sprintf("the environment gave no usable reward: the reward is %v, and must be a number from -%g to %[2]g", e.reward, rollout.MaxReward)
}

// Cause implements the cause of a [rollout.Failure].
func (e *rewardError) Cause() string { return "reward_not_finite" }

// checkRewards refuses a transition with a reward that cannot be used.
func checkRewards(tr *rollout.Transition) error {
	for _, r := range []*float64{tr.Reward, tr.Outcome} {
		if r != nil && !(math.Abs(*r) <= rollout.MaxReward) {
			return blame.BrokenCode(&rewardError{*r})
		}
	}
	return nil
}
