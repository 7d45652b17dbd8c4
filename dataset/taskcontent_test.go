package dataset

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTasksWithOneIDAndAnotherContentAreNotPooled(t *testing.T) {
	// The second hash is that of the prompt, and the third that of the row.
	first, second := [5]uint32{1, 1, 1}, [5]uint32{1, 1, 2}
	firstOnAnotherDay := [5]uint32{1, 2, 1}
	part := &Part{Trees: []TreeEntry{{Task: "a", Content: first}, {Task: "a", Content: second}, {Task: "a", Content: firstOnAnotherDay}}}
	for tree, reward := range []float64{1, 1234.5, 0} {
		part.Rollouts = append(part.Rollouts, Entry{ID: "r", Tree: int32(tree), Scored: true, Reward: reward})
	}
	require.Equal(t, 1, Summarize([]*Part{part}, Query{}, 0).Repeats)
	var table strings.Builder
	require.NoError(t, WriteTasks(&table, Tasks([]*Part{part}, Query{}), 0))
	require.Regexp(t, `(?s)a +2 +0.500.*a +1 1234.500.*Counted apart.*: 1 task\.`, table.String())
}

func TestAQueryFindsExactlyOneMistake(t *testing.T) {
	q, err := ParseQuery("mistake:tool_refused:search")
	require.NoError(t, err)
	require.True(t, q.Match(&Part{}, &Entry{Mistakes: "no_call tool_refused:search "}))
	require.False(t, q.Match(&Part{}, &Entry{Mistakes: "tool_refused:search_all tool_refused "}))
}
