package jobs

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/task/taskcontent"
)

// The released runs play the same generated tasks with many searches, context managers and formats. The prompt of a
// built-in environment follows from its columns, so the columns say which of these tasks are equal.
func TestTheTasksOfReleasedRunsAreEqualIfTheirColumnsAre(t *testing.T) {
	type played struct {
		run, columns string
		content      taskcontent.Content
	}
	var all []played
	require.NoError(t, filepath.WalkDir("../../../testdata/released", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != dataset.ManifestName {
			return err
		}
		run, err := dataset.Read(filepath.Dir(path))
		require.NoError(t, err)
		parts, err := run.Indexes()
		require.NoError(t, err)
		for _, p := range parts {
			for _, task := range dataset.Tasks([]*dataset.Part{p}, dataset.Query{}) {
				rows, err := run.Rows(p, task.Members[0])
				require.NoError(t, err)
				if len(rows) == 0 {
					continue
				}
				require.NotZero(t, task.Content, "%s: %s", path, task.Task)
				if info := rows[0].Info.Task; info.Family == "calculator" || info.Family == "notes" || info.Family == "countdown" {
					all = append(all, played{path, fmt.Sprintf("%s %s", info.Truth, info.Meta), task.Content})
				}
			}
		}
		return nil
	}))
	pairs := 0
	for i, a := range all {
		for _, b := range all[:i] {
			if a.content.Equal(b.content) != (a.columns == b.columns) {
				t.Fatalf("%+v\n%+v", a, b)
			}
			if a.columns == b.columns && a.run != b.run {
				pairs++
			}
		}
	}
	t.Log("pairs of equal tasks in different runs:", pairs)
	require.Greater(t, pairs, 20)
}
