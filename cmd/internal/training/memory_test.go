package training

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// The model solves none of these tasks, so each rests in every second epoch.
func TestMemoryIsInTheStateAndItsRestsUseUpTheTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := []string{"tasks={count: 3, epochs: 4, max_rest: 1}"}
		s, _ := start(t, newModel(), t.TempDir(), 0, keys...)
		require.Subset(t, take(t, s, 3).Metrics, map[string]float64{"zero_spread": 1, "memory/rested": 0, "memory/tasks": 3})
		state, err := s.State()
		require.NoError(t, err)
		require.Equal(t, [][4]int{{0, 0, 0, 1}, {0, 1, 0, 1}, {0, 2, 0, 1}}, state.Memory)

		s, _ = start(t, newModel(), t.TempDir(), 0, keys...)
		require.NoError(t, s.Restore(t.Context(), state))
		require.Subset(t, take(t, s, 3).Metrics, map[string]float64{"memory/rested": 3})
		_, err = s.Batch(t.Context(), 1)
		require.ErrorIs(t, err, ErrNoTasksLeft)
		require.ErrorContains(t, err, "tasks.max_rest")

		state.Memory[0][1] = 3
		require.ErrorContains(t, s.Restore(t.Context(), state), "memory")
	})
}
