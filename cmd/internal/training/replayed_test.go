package training

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/batch/tally"
)

func TestReplayedCallsIncludeThoseOfDroppedGroups(t *testing.T) {
	got := metricsWith(&tally.Tally{ReplayedCalls: 3}, nil, 0, dropCounts{count: tally.Tally{ReplayedCalls: 4}})
	assert.EqualValues(t, 7, got["replayed_calls"])
}
