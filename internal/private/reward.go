package private

import "context"

// Reward is what a reward of focus tells its job. reward.Reward embeds it, and [RewardOf] is the only way to it.
type Reward[Sample any] struct{ facts RewardFacts[Sample] } //nolint:unused // RewardOf reaches it through a generic interface

// RewardFacts are the values of a [Reward].
type RewardFacts[Sample any] struct {
	// ReadsEnv says that the reward reads that of the environment, or the state that it comes from. If no reward of
	// a job says so, the job warns that the reward of its environment does not count.
	ReadsEnv bool
	// OfScript says that it calls the reward functions of a script for TRL.
	OfScript bool
	// OtherForm scores a few samples of one task again, with messages in place of a text or the other way round. It
	// returns sentences that show both results, or "" unless they differ. The job calls it while all of the first
	// groups get the same value, and adds the result to that warning. It can be nil.
	OtherForm func(ctx context.Context, samples []Sample) string
}

func (r *Reward[Sample]) rewardFacts() *RewardFacts[Sample] { return &r.facts } //nolint:unused // as above

// RewardOf returns the facts in a value that embeds a [Reward].
func RewardOf[Sample any](reward interface{ rewardFacts() *RewardFacts[Sample] }) *RewardFacts[Sample] {
	return reward.rewardFacts()
}
