package training

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/tally"
	"focus/rollout"
)

func TestABatchCountsTheStopsOfSubAgents(t *testing.T) {
	type stops = map[rollout.StopReason]int
	kept := &group{result: &result{count: tally.Tally{SubAgents: stops{"answered": 2, "max_steps": 1}}}}
	got := metricsOf([]*group{kept}, 0, dropCounts{count: tally.Tally{SubAgents: stops{"max_steps": 8}}})
	require.Subset(t, got, map[string]float64{"sub_agents/count": 11, "sub_agents/max_steps": 9, "sub_agents/answered": 2})
	require.NotContains(t, metricsOf(nil, 0, dropCounts{}), "sub_agents/count")
}
