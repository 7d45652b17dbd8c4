package adviser

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/tally"
	"focus/rollout"
)

func TestAFewRewardsMakeNoFixedHorizon(t *testing.T) {
	s := Limits{MaxSteps: 3}
	limits := tally.Limits{Ended: map[rollout.StopReason]int{rollout.StopMaxSteps: 20}, Rewarded: 10}
	require.False(t, s.hasFixedHorizon(limits))
	limits.Rewarded++
	require.True(t, s.hasFixedHorizon(limits))
}
