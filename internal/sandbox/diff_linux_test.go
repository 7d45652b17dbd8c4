package sandbox_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox/internal/snapshot"
	"focus/internal/task/filediff"
	"focus/internal/testkit/slowtest"
)

// A snapshot can see two sizes of one file, under its two names. A panic would end the supervisor with all its sandboxes.
func TestADiffSurvivesAHardLinkThatShrinksDuringASnapshot(t *testing.T) {
	slowtest.Mark(t)
	f := snapshot.Folder{Root: t.TempDir(), PackDir: t.TempDir(), Limit: 1 << 30, Lower: func(string) string { return "" }}
	file, err := os.Create(filepath.Join(f.Root, "a"))
	require.NoError(t, err)
	require.NoError(t, os.Link(file.Name(), filepath.Join(f.Root, "z")))
	// These folders lie between the two names, and give the writer time.
	for i := range 100 {
		require.NoError(t, os.Mkdir(filepath.Join(f.Root, fmt.Sprint("m", i)), 0o755))
	}
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		content := make([]byte, 100)
		for ctx.Err() == nil {
			// Each size lasts for a moment, as long as the folder is listed. An error only takes away the race.
			_, _ = file.WriteAt(content, 0)
			_, _ = os.ReadDir(f.Root)
			_ = file.Truncate(1)
			_, _ = os.ReadDir(f.Root)
		}
	})
	defer func() {
		stop()
		writer.Wait()
		require.NoError(t, file.Close())
	}()
	saved := t.TempDir()
	for i := range 60 {
		_, err := f.SaveInUse(filepath.Join(saved, fmt.Sprint(i)), &snapshot.Diffs{Bytes: filediff.MaxRollout})
		require.NoError(t, err)
	}
}

// A build or a download makes many such files.
func TestALongNewFileIsNotCompared(t *testing.T) {
	long := filediff.Version{Exists: true, Content: bytes.Repeat([]byte("a\n"), filediff.MaxPatch)}
	for _, c := range []struct {
		name          string
		before, after filediff.Version
	}{
		{"new", filediff.Version{}, long},
		{"deleted", long, filediff.Version{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var missing string
			allocations := testing.AllocsPerRun(1, func() { _, missing = filediff.Patch("/f", c.before, c.after) })
			require.Equal(t, filediff.LargePatch, missing)
			require.Less(t, allocations, 1000.0, "a comparison allocates each line")
		})
	}
}
