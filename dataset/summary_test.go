package dataset

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A training that was started again gives each task a draw above 0, also one that it plays only once.
func TestASummaryCountsDistinctTasks(t *testing.T) {
	parts := []*Part{
		{Trees: []TreeEntry{{Task: "a", Draw: 1}, {Task: "b", Draw: 1}}},
		{Trees: []TreeEntry{{Task: "a", Draw: 2}, {Task: "a", Source: "other", Draw: 1}}},
	}
	s := Summarize(parts, Query{}, 1)
	require.Equal(t, [2]int{4, 1}, [2]int{s.Tasks, s.Repeats})
}
