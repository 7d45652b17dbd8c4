package dataset

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestTasksWithEqualRewardsAreListedByName(t *testing.T) {
	line := func(task rollout.TaskID, mean float64) TaskLine {
		return TaskLine{Task: task, Rollouts: 2, Scored: 2, Mean: &mean}
	}
	var table strings.Builder
	require.NoError(t, WriteTasks(&table, []TaskLine{line("b", 0.5), line("a", 0.5), line("c", 0)}, 0))
	assert.Regexp(t, `\nc .*\na .*\nb `, table.String())
}
