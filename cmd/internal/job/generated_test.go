package job

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTasksMadeOnDemandAreThoseOfTheList(t *testing.T) {
	s := open(t, guess, job, fmt.Sprint("tasks.count=", maxListed+1), "tasks.offset=7").Sources[0]
	require.IsType(t, &generated{}, s.Tasks)
	want, err := s.Plan.madeTasks(t.Context(), s.Env)
	require.NoError(t, err)
	require.Equal(t, len(want), s.Tasks.Len())
	require.Equal(t, taskList(want).Fingerprint(), s.Tasks.Fingerprint())
	last, err := s.Tasks.Task(maxListed)
	require.NoError(t, err)
	require.Equal(t, want[maxListed], last)
}
