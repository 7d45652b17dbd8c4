package replies

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/rollout"
)

func resume(t testing.TB, dir string, from Bookmark) *Log {
	t.Helper()
	l, err := Resume(dir, header, from)
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// Whichever bookmark was stored last, no reply of an unwritten task is asked for twice.
func TestABookmarkHidesNoReplyThatIsNeeded(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		type request struct {
			task rollout.TaskID
			seed int64
		}
		dir := t.TempDir()
		tasks := rapid.SampledFrom([]rollout.TaskID{"a", "b", "c", "d", "e"})
		logged, written := map[request]bool{}, map[rollout.TaskID]bool{}
		var unstored []rollout.TaskID
		var stored Bookmark
		l := resume(t, dir, stored)
		r.Repeat(map[string]func(*rapid.T){
			"ask": func(r *rapid.T) {
				q := request{tasks.Draw(r, "task"), rapid.Int64Range(0, 2).Draw(r, "seed")}
				if written[q.task] {
					return
				}
				before := l.Counts().Asked
				ask(t, l.source(echoes()), string(q.task), q.seed)
				require.Equal(r, logged[q], l.Counts().Asked == before)
				logged[q] = true
			},
			"write": func(r *rapid.T) {
				task := tasks.Draw(r, "task")
				l.Settle(task)
				if !written[task] {
					written[task] = true
					unstored = append(unstored, task)
				}
			},
			"store": func(*rapid.T) { stored, unstored = l.Bookmark(), nil },
			"restart": func(r *rapid.T) {
				require.NoError(r, l.Close())
				for _, task := range unstored {
					delete(written, task)
				}
				unstored = nil
				l = resume(t, dir, stored)
				require.Empty(r, l.Lost())
			},
		})
		require.NoError(r, l.Close())
	})
}

func TestEntriesBeforeTheBookmarkAreNotRead(t *testing.T) {
	dir := t.TempDir()
	first := resume(t, dir, Bookmark{})
	ask(t, first.source(echoes()), "written", 1)
	want := ask(t, first.source(echoes()), "open", 2)
	first.Settle("written")
	from := first.Bookmark()
	first.Settle("open")
	end := first.Bookmark()
	require.NoError(t, first.Close())
	path := filepath.Join(dir, fileName(0))
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	require.EqualValues(t, len(data), end.Offset)
	data[from.Offset-1] ^= 1
	require.NoError(t, os.WriteFile(path, data, 0o600))

	second := resume(t, dir, from)
	require.Empty(t, second.Lost())
	require.Equal(t, want, ask(t, second.source(echoes()), "open", 2))
	require.Equal(t, Counts{Replayed: 1}, second.Counts())

	other := header
	other.Weights = "w2"
	l, err := Resume(dir, other, end)
	require.NoError(t, err)
	require.Len(t, l.Differences(), 1, "a file without a needed entry still names its model")
	require.NoError(t, l.Close())

	require.NoError(t, os.Remove(path))
	third := resume(t, dir, end)
	ask(t, third.source(echoes()), "new", 3)
	require.NoError(t, third.Close())
	fourth := resume(t, dir, end)
	ask(t, fourth.source(echoes()), "new", 3)
	require.Equal(t, Counts{Replayed: 1}, fourth.Counts(), "after the log was deleted")
}

func TestABookmarkKeepsTheCountOfResentRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		first := resume(t, dir, Bookmark{})
		for _, task := range []string{"a", "b"} {
			go ask(t, first.source(slow()), task, 1000)
			time.Sleep(time.Second)
		}
		second := resume(t, dir, first.Bookmark())
		for _, task := range []string{"a", "b"} {
			ask(t, second.source(echoes()), task, 1000)
		}
		second.Finish("a")
		for _, task := range []rollout.TaskID{"none", "a", "b"} {
			second.Settle(task)
			require.EqualValues(t, 2, resume(t, dir, second.Bookmark()).Counts().Resent, task)
		}
		time.Sleep(time.Hour) // the requests of the first life end
	})
}

func TestABookmarkKeepsTheCountOfRequestsThatAReusedRunHadSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reused, dir := t.TempDir(), t.TempDir()
		go ask(t, resume(t, reused, Bookmark{}).source(slow()), "a", 1000)
		time.Sleep(time.Second)
		var from Bookmark
		var resent []int64
		for life := range 3 {
			l, err := Resume(dir, header, from, reused)
			require.NoError(t, err)
			if life == 0 {
				ask(t, l.source(echoes()), "a", 1000)
			} else {
				l.Settle("a")
			}
			resent = append(resent, l.Counts().Resent)
			from = l.Bookmark()
			require.NoError(t, l.Close())
		}
		time.Sleep(time.Hour) // the request of the reused run ends
		require.Equal(t, []int64{1, 1, 1}, resent)
	})
}
