package taskfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCodeRowsKeepTheirPublishedIDs(t *testing.T) {
	for row, want := range map[string]string{
		`{"question": "Add.", "problem_id": 7}`:           "7",
		`{"question": "Add.", "question_id": "abc301_a"}`: "abc301_a",
	} {
		path := filepath.Join(t.TempDir(), "rows.jsonl")
		require.NoError(t, os.WriteFile(path, []byte(row), 0o644))
		for _, code := range []bool{true, false} {
			set, err := Open(t.Context(), Config{Paths: []string{path}, Code: code})
			require.NoError(t, err)
			task, err := set.Task(0)
			require.NoError(t, err)
			require.Equal(t, code, string(task.ID) == want, "other jobs keep the ids of their stored runs")
			require.NoError(t, set.Close())
		}
	}
}

func TestCasesOfCodeRowsAreNotInMeta(t *testing.T) {
	const row = `{"question":"Add.","difficulty":"easy","input_output":"{}","private_test_cases":"eJ"}`
	path := filepath.Join(t.TempDir(), "rows.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(row), 0o644))
	for code, meta := range map[bool]string{true: `{"question":"Add.","difficulty":"easy"}`, false: row} {
		set, err := Open(t.Context(), Config{Paths: []string{path}, Code: code})
		require.NoError(t, err)
		task, err := set.Task(0)
		require.NoError(t, err)
		require.JSONEq(t, meta, string(task.OriginalMeta()))
		require.JSONEq(t, row, string(task.Row))
		require.NoError(t, set.Close())
	}
}
