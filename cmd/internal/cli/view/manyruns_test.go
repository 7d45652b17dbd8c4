package view

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/testkit/slowtest"
)

// countedRows waits until the list has the figures of all runs as they are now.
func countedRows(t *testing.T, s *Server) (rows []listed) {
	t.Helper()
	for _, r := range s.runs {
		r.mu.Lock()
		r.looked = time.Time{}
		r.mu.Unlock()
	}
	slowtest.WaitUntil(t, "the rows are counted", func() bool {
		rows = s.listed()
		return !slices.ContainsFunc(rows, func(l listed) bool { return !l.Ready() })
	})
	return rows
}

func TestAPageAndItsEventsReadOnlyItsRun(t *testing.T) {
	s := unread(t, made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 2}), made(t, viewtest.Run{ID: "bbbbbbbbbb", Tasks: 1, Size: 2}))
	code, _ := get(t, s, "/aaaa/")
	require.Equal(t, http.StatusOK, code)
	whole(t, s, 0)
	events := s.changes()
	require.Equal(t, 2, events["aaaaaaaa"].Rollouts)
	require.Contains(t, events, "bbbbbbbb", "an open list learns of a new run by its name")
	require.Nil(t, s.runs[1].now)
}

func TestTheListKeepsFiguresAndNoIndex(t *testing.T) {
	plain := viewtest.Run{ID: "bbbbbbbbbb", Tasks: 3, Size: 2}
	dir, damaged := made(t, plain), made(t, viewtest.Run{ID: "cccccccccc", Tasks: 1, Size: 2})
	require.NoError(t, os.WriteFile(filepath.Join(damaged, "shards/samples-000000.arrows"), []byte("no shard"), 0o600))
	s := unread(t, trainedIn(t, killedAtSeven), dir, damaged)
	rows := countedRows(t, s)
	require.Equal(t, rowFigures{Successes: 4, Scored: 12, Rollouts: 12}, rows[0].Summary(), "undone steps do not count")
	require.Equal(t, 6, rows[1].Summary().Rollouts)
	_, page := get(t, s, "/")
	require.Regexp(t, `(?s)>33.*>finished<.*>damaged<`, page)
	for _, r := range s.runs {
		require.Empty(t, r.indexes)
		require.Nil(t, r.row.reader)
		require.Equal(t, 1, r.row.counts)
	}

	before := s.changes()["bbbbbbbb"]
	require.NoError(t, os.RemoveAll(dir))
	plain.Tasks = 5
	require.NoError(t, plain.Write(dir))
	s.runs[1].looked = time.Time{}
	require.NotEqual(t, before, s.changes()["bbbbbbbb"])
	require.Nil(t, s.runs[1].row.counting, "an event reads no shard")
	rows = countedRows(t, s)
	require.Equal(t, 10, rows[1].Summary().Rollouts)
	for i, row := range rows {
		require.Equal(t, figuresOf(whole(t, s, i)), row.Summary())
		require.Nil(t, s.runs[i].row.reader)
	}
}

func TestAnAddressKeepsItsRun(t *testing.T) {
	root := t.TempDir()
	add := func(name string) {
		require.NoError(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1}.Write(filepath.Join(root, name)))
	}
	folderOf := func(s *Server, name string) string {
		r, _, err := s.find(name)
		if err != nil {
			return ""
		}
		return filepath.Base(r.first.dir)
	}
	add("b")
	s := unread(t, root)
	names := func() []string {
		s.next = time.Time{}
		_, all := s.named()
		return all
	}
	add("a")
	add("c")
	first := names()
	require.Equal(t, "01234567", first[0])
	require.Empty(t, folderOf(unread(t, root), first[0]), "a new server cannot know which run had the short name")

	require.NoError(t, os.RemoveAll(filepath.Join(root, "a")))
	require.NoError(t, os.RemoveAll(filepath.Join(root, "b")))
	require.Equal(t, first[2:], names())
	for name, want := range map[string]string{first[0]: "", first[1]: "", "0123": "", first[2]: "c"} {
		require.Equal(t, want, folderOf(s, name), name)
	}
	require.Equal(t, "c", folderOf(unread(t, root), first[2]), "a new server knows the long name")
	_, metrics := get(t, s, "/metrics")
	require.Contains(t, metrics, `run="`+first[2]+`"`)

	add("d")
	require.NotContains(t, first, names()[1])
}

func TestARunWithoutAManifestSettles(t *testing.T) {
	out := trainedIn(t, killedAtSeven)
	dir := filepath.Join(out, "train-1")
	require.NoError(t, os.Remove(filepath.Join(dir, dataset.ManifestName)))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "shards")))
	f := &folder{dir: dir}
	first := f.look()
	require.Contains(t, first.trouble, dataset.ErrNoRun.Error())
	require.Same(t, first.trained, f.look().trained, "the training is not joined again")

	hourAgo := time.Now().Add(-time.Hour)
	for _, name := range rundir.Changing() {
		if name != dataset.ManifestName {
			require.NoError(t, os.Chtimes(filepath.Join(dir, name), hourAgo, hourAgo))
		}
	}
	require.Same(t, f.look(), f.glance())
}

func TestStepsThatCannotBeReadAreTriedAgain(t *testing.T) {
	f := &folder{dir: made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1})}
	require.NoError(t, os.Mkdir(filepath.Join(f.dir, "steps.jsonl"), 0o700))
	require.NotSame(t, f.look().trained, f.look().trained)
	require.NotEmpty(t, f.look().trouble)
}
