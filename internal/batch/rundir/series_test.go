package rundir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSeriesGoesOnAfterItsHighestNumber(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a-9", "a-10", "a-old", "b-20", "30"} {
		require.NoError(t, os.Mkdir(filepath.Join(dir, name), 0o755))
	}
	series := Series(filepath.Join(dir, "a"))
	next, err := series.Next()
	require.NoError(t, err)
	require.Equal(t, filepath.Join(dir, "a-11"), next)
	require.Empty(t, series.Unfinished(), "another process may just have made the empty folder")
}

func TestOnlyTheLastRunOfASeriesCanBeUnfinished(t *testing.T) {
	series := Series(filepath.Join(t.TempDir(), "a"))
	for _, n := range []int{9, 10, 11} {
		require.NoError(t, os.Mkdir(series.folder(n), 0o755))
	}
	require.NoError(t, File{}.Write(nil, series.folder(9)))
	require.NoError(t, File{}.Write(nil, series.folder(10)))
	require.Equal(t, series.folder(10), series.Unfinished())

	require.NoError(t, File{Driven: true}.Write(nil, series.folder(11)))
	require.Empty(t, series.Unfinished())
}
