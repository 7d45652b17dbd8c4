package tally

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestAPlayerMayEndARolloutWithoutAnAnswerOfTheEnvironment(t *testing.T) {
	require.Nil(t, RewardFailure(rollout.State{Stop: rollout.StopEnvDone}))
}
