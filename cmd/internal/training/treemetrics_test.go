package training

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/tally"
)

func TestABatchHasTheWasteOfItsTrees(t *testing.T) {
	var all tally.Tally
	require.NotContains(t, metricsWith(&all, nil, 0, dropCounts{}), "tree/effective_rollouts")
	all.Add(&tally.Tally{Shapes: tally.Shapes{Trees: 1, Rollouts: 8, Effective: 4, Tokens: 30, Uncompared: 10}})
	all.Add(&tally.Tally{Shapes: tally.Shapes{Trees: 1, Rollouts: 2, Effective: 2, Tokens: 10}})
	m := metricsWith(&all, nil, 0, dropCounts{})
	require.Equal(t, 3.0, m["tree/effective_rollouts"])
	require.Equal(t, 0.25, m["tree/uncompared_tokens"])
}
