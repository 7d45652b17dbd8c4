package initproc

import (
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

type countedReads struct {
	fstest.MapFS
	reads map[string]int
}

func (c countedReads) ReadDir(name string) ([]fs.DirEntry, error) {
	c.reads[name]++
	return c.MapFS.ReadDir(name)
}

func TestAFolderIsReadOnceIfThereIsRoom(t *testing.T) {
	files := fstest.MapFS{"a/x.py": {}, "a/y.pth": {}, "b/y.py": {}, "b/z.pth": {}}
	counted := countedReads{files, map[string]int{}}
	cached := newCachedFolders(counted, 8)
	for _, pattern := range []string{"*/*.py", "*/*.pth", "a/x.py", "c/*"} {
		want, err := fs.Glob(files, pattern)
		require.NoError(t, err)
		got, err := fs.Glob(cached, pattern)
		require.NoError(t, err)
		require.Equal(t, want, got, pattern)
	}
	require.Equal(t, map[string]int{".": 1, "a": 1, "b": 2, "c": 1}, counted.reads)
}
