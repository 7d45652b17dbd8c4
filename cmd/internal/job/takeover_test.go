package job

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/batch/rundir"
)

// hookedDisk is the disk of a job, which calls before ahead of each change.
type hookedDisk struct {
	*Live
	before func() error
}

func (d hookedDisk) MkdirAll(dir string) error { return d.Claim.MkdirAll(dir) }
func (d hookedDisk) SyncDir(dir string) error  { return d.Claim.SyncDir(dir) }
func (d hookedDisk) Remove(path string) error  { return d.Claim.Remove(path) }

func (d hookedDisk) Create(path string) (dataset.File, error) {
	if err := d.before(); err != nil {
		return nil, err
	}
	return d.Claim.Create(path)
}

func (d hookedDisk) Rename(from, to string) error {
	if err := d.before(); err != nil {
		return err
	}
	return d.Claim.Rename(from, to)
}

// rowFiles returns the bytes of the files that decide the rows of a run, by name.
func rowFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, pattern := range []string{"*.json", "shards/*"} {
		names, err := fs.Glob(os.DirFS(dir), pattern)
		require.NoError(t, err)
		for _, name := range names {
			content, err := os.ReadFile(filepath.Join(dir, name))
			require.NoError(t, err)
			all[name] = string(content)
		}
	}
	return all
}

// The older process stands still just before each of its changes in turn, while a newer one makes another run there.
func TestAnOlderProcessCannotDamageTheRun(t *testing.T) {
	for n := int64(1); ; n++ {
		dir := filepath.Join(t.TempDir(), "run")
		older, newer := open(t, guess, job), open(t, guess, job, "seed=6")
		standing, goOn := make(chan struct{}), make(chan struct{})
		ended := make(chan error)
		var changes atomic.Int64
		older.store.disk = hookedDisk{older, func() error {
			if changes.Add(1) == n {
				close(standing)
				<-goOn
			}
			return nil
		}}
		go func() {
			_, err := older.Run(t.Context(), Options{Out: dir})
			ended <- err
		}()
		select {
		case <-standing:
		case err := <-ended:
			require.NoError(t, err)
			require.Greater(t, n, int64(10))
			return
		}
		require.NoError(t, os.Remove(filepath.Join(dir, "LOCK"))) // the lock of another host is not seen
		_, err := newer.Run(t.Context(), Options{Out: dir, Replace: true})
		require.NoError(t, err, "change %d", n)
		want := rowFiles(t, dir)
		close(goOn)
		require.ErrorIs(t, <-ended, rundir.ErrTakenOver, "change %d", n)
		require.Equal(t, want, rowFiles(t, dir), "change %d", n)
	}
}

func TestARefusedJobLeavesTheWriterItsRun(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, rundir.File{}.Write(nil, dir))
	writer, err := rundir.TakeOver(dir)
	require.NoError(t, err)
	_, err = open(t, guess, job).Run(t.Context(), Options{Out: dir})
	require.ErrorIs(t, err, dataset.ErrHoldsRun)
	require.NoError(t, writer.Check())
}

func TestAJobWritesThroughItsClaim(t *testing.T) {
	l, dir := open(t, guess, job), t.TempDir()
	require.NoError(t, l.takeOver(Options{Out: dir}))
	_, err := rundir.TakeOver(dir)
	require.NoError(t, err)
	_, err = l.begin(t.Context(), Options{Out: dir})
	require.ErrorIs(t, err, rundir.ErrTakenOver)
	require.Empty(t, rowFiles(t, dir))
}

// staleLog is a log whose handle stays stale.
type staleLog struct{ io.Closer }

func (staleLog) Write([]byte) (int, error) { return 0, syscall.ESTALE }

func TestStaleMetricsDoNotEndTheRun(t *testing.T) {
	l := open(t, guess, job)
	r, err := l.begin(t.Context(), Options{Out: t.TempDir()})
	require.NoError(t, err)
	r.files.Metrics = staleLog{r.files.Metrics}
	sum, err := r.play(t.Context())
	require.NoError(t, err)
	require.False(t, sum.Stopped)
}

// All small files of a run, such as warnings.json and the manifest, are written in this way.
func TestAStaleHandleOfASmallFilePasses(t *testing.T) {
	for _, failing := range []int{1, 2} { // the making of the file, and its rename
		path, changes := filepath.Join(t.TempDir(), "warnings.json"), 0
		disk := hookedDisk{&Live{}, func() error {
			changes++
			if changes == failing {
				return syscall.ESTALE
			}
			return nil
		}}
		require.NoError(t, dataset.WriteFile(disk, path, []byte("[]")))
		require.Equal(t, map[string]string{"warnings.json": "[]"}, rowFiles(t, filepath.Dir(path)))
	}
}
