package tally

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/facts"
	"focus/rollout"
)

func TestAPlayerMayEndARolloutWithoutAnAnswerOfTheEnvironment(t *testing.T) {
	require.Nil(t, facts.RewardFailure(rollout.State{Stop: rollout.StopEnvDone}))
}
