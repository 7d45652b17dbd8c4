package dataset

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

// Release 0.7.0 has written these rows without [VolatileInfo].EnvFailure.
func TestTheErrorsInRowsOfARelease(t *testing.T) {
	message := &VolatileInfo{FailureDetail: "KeyError"}
	turnWith := func(class rollout.FailureClass, cause string) []TurnInfo {
		return []TurnInfo{{Failure: &FailureInfo{class, cause}}}
	}
	for name, c := range map[string]struct {
		info Info
		want []RolloutError
	}{
		"step":                     {Info{Volatile: message, Turns: turnWith(rollout.FailureTask, "env_raised")}, []RolloutError{{Cause: "env_raised", Detail: "KeyError"}}},
		"get_reward after a limit": {Info{Volatile: message}, []RolloutError{{Cause: "env_broke", Detail: "KeyError"}}},
		"a tool":                   {Info{Turns: turnWith(rollout.FailureVisible, "tool_raised")}, nil},
		"a time limit":             {Info{Turns: turnWith(rollout.FailureTask, "time_limit")}, nil},
		"bad notes":                {Info{Volatile: message, Failure: &FailureInfo{rollout.FailureTask, "fold_failed"}}, nil},
	} {
		assert.Equal(t, c.want, ErrorsOf([]*Sample{{Info: c.info}}), name)
	}
}

func TestARewardInSeveralRowsHasOneError(t *testing.T) {
	row := &Sample{Info: Info{
		Rewards:  []RewardInfo{{Name: "good"}, {Name: "bad", Failure: &FailureInfo{rollout.FailureTask, "reward_raised"}}},
		Volatile: &VolatileInfo{RewardFailures: map[string]string{"bad": "KeyError"}},
	}}
	assert.Equal(t, []RolloutError{{Cause: "reward_raised", Reward: "bad", Detail: "KeyError"}}, ErrorsOf([]*Sample{row, row}))
}
