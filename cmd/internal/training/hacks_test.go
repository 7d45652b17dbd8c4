package training

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/tally"
)

func TestHacksOfDroppedGroupsAreCounted(t *testing.T) {
	kept := &group{result: &result{count: tally.Tally{Hacks: map[string]int{"skips_tests": 1, "ends_runner": 2}}}}
	got := metricsOf([]*group{kept}, 0, dropCounts{count: tally.Tally{Hacks: map[string]int{"skips_tests": 8}}})
	require.Subset(t, got, map[string]float64{"hacks": 11, "hacks/skips_tests": 9, "hacks/ends_runner": 2})
	require.Subset(t, metricsOf(nil, 0, dropCounts{}), map[string]float64{"hacks": 0})
}
