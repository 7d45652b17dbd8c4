package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/search"
)

// A trainer plays the tasks again and again, and can bring its own.
func TestTheTasksOfATrainerDoNotLimitItsPythonWorkers(t *testing.T) {
	l := &Live{Plan: &Plan{Mode: Trainer{}}, Planned: 1, Strategy: search.Strategy{Rollouts: 2}}
	require.Zero(t, l.mostRollouts())
}
