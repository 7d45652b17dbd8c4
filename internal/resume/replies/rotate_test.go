package replies

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRotationKeepsOnlyWhatUnfinishedTasksNeed(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, Header{})
	require.NoError(t, err)
	l.RotateBytes = 1
	for i := range 20 {
		if i%10 == 5 {
			l.Arrived("slow", History(i), Arrival{Ticket: i})
		}
		l.Arrived("quick", 0, Arrival{})
		l.Finish("quick")
	}
	l.Arrived("slow", 20, Arrival{Ticket: 20})
	for _, i := range []int{5, 15, 20} {
		got, _ := l.Next("slow", History(i))
		require.Equal(t, i, got.Ticket)
	}
	require.NoError(t, l.Close())
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 3)
}
