package method

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/engine"
	"focus/internal/batch/shared"
	"focus/internal/resume/replies"
	"focus/rollout"
	"focus/search"
)

// After a crash, an earlier group can end otherwise than before. The logged steps of a search that has seen its first
// result then have wrong forks and wrong writes.
func TestTheLogKeepsTheStepsOfASearchUnderItsMemory(t *testing.T) {
	keyOf := func(reads SearchMemory, m engine.Memory) replies.Key {
		s := &Search{function: &function{job: &Job{}}, memory: reads, stateKey: "0"}
		p := &planner{Search: s, tree: search.NewTree("", rollout.Task{ID: "task"})}
		d, err := p.newDialogue(engine.Access{Memory: m})
		require.NoError(t, err)
		return d.key
	}
	memoryOf := func(state string, n float64) engine.Memory {
		return engine.Memory{State: `{"0":` + state + `}`, Shared: shared.Values{"n": n}}
	}
	both := SearchMemory{State: true, Shared: true}
	first := memoryOf(`{"visits":1}`, 1)
	require.Equal(t, keyOf(both, first), keyOf(both, memoryOf(`{"visits":1}`, 1)))
	require.NotEqual(t, keyOf(both, first), keyOf(both, memoryOf(`{"visits":2}`, 1)))
	require.NotEqual(t, keyOf(both, first), keyOf(both, memoryOf(`{"visits":1}`, 2)))
	// The state of an estimator is no input of a search without a memory.
	require.Equal(t, keyOf(SearchMemory{}, engine.Memory{}), keyOf(SearchMemory{}, first))
}
