package training

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/batch/rundir"
)

var twoSources = []string{"tasks.count=0", "mix=[{name: a, tasks: {count: 4}}, {name: b, tasks: {count: 4}}]"}

// drawsOf plays two rows for each of the sources in turn. It returns the draws of each source's groups, less the
// lowest draw of a first life.
func drawsOf(t *testing.T, s *Session, sources ...string) map[string][]int {
	t.Helper()
	row := json.RawMessage(`{"prompt": "What is 1+1?", "expression": "1+1", "answer": 2}`)
	draws := map[string][]int{}
	for _, source := range sources {
		b, err := s.Play(t.Context(), source, []json.RawMessage{row, row}, 0)
		require.NoError(t, err)
		draws[source] = append(draws[source], drawsIn(t, b)...)
	}
	return draws
}

// drawsIn reads the draw of each group as a client does.
func drawsIn(t *testing.T, b *Batch) (draws []int) {
	t.Helper()
	parts, err := b.Stream()
	require.NoError(t, err)
	r, err := ipc.NewReader(bytes.NewReader(slices.Concat(parts...)))
	require.NoError(t, err)
	for r.Next() {
		var info struct{ Task dataset.TaskInfo }
		text := r.Record().Column(r.Schema().FieldIndices("info")[0]).ValueStr(0)
		require.NoError(t, json.Unmarshal([]byte(text), &info))
		draws = append(draws, info.Task.Draw-rundir.Epochs)
	}
	return draws
}

func TestTheOrderOfSourcesChangesNoDraw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, order := range [][]string{{"a", "b", "a", "b"}, {"b", "a", "a", "b"}} {
			s, _ := start(t, newModel(), t.TempDir(), 0, twoSources...)
			require.Equal(t, map[string][]int{"a": {1, 2, 3, 4}, "b": {1, 2, 3, 4}}, drawsOf(t, s, order...), order)
		}
	})
}

func TestTheJobsOwnTasksShareOneCounterWithTheTrainersRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const second = 1 << 36 // the draws of the second life begin here
		s, _ := start(t, newModel(), t.TempDir(), 0, twoSources...)
		require.NoError(t, s.Ready(t.Context()))
		state, err := s.State()
		require.NoError(t, err)
		require.NoError(t, s.Restore(t.Context(), state))

		drawsOf(t, s, "b")
		require.ElementsMatch(t, []int{second + 3, second + 4}, drawsIn(t, take(t, s, 2)), "the draws of release 0.7.0")
		// A row of the trainer can have the id of one of these tasks, so it must not get the draw of that task.
		require.Equal(t, map[string][]int{"a": {second + 4, second + 5}, "b": {second + 5, second + 6}}, drawsOf(t, s, "a", "b"))
	})
}
