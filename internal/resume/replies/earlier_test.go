package replies

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestFilesOfEarlierLivesStayOnlyForEntriesInUse(t *testing.T) {
	dir := t.TempDir()
	open := func() *Log {
		l, err := Open(dir, Header{})
		require.NoError(t, err)
		return l
	}
	var travelled Entries
	for i, task := range []rollout.TaskID{"gone", "used", "imported"} {
		l := open()
		l.Arrived(task, 0, Arrival{Ticket: i})
		travelled = l.Export(task)
		require.NoError(t, l.Close())
	}
	l := open()
	l.Next("used", 0)
	l.Import("imported", travelled)
	require.NoError(t, l.ForgetEarlierLives())
	for task, want := range map[rollout.TaskID]bool{"gone": false, "used": true, "imported": true} {
		_, found := l.Next(task, 0)
		require.Equal(t, want, found, task)
	}
	require.NoError(t, l.Close())
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 2)
}
