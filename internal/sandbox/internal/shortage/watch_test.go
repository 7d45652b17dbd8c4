package shortage

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox/internal/cgroup"
)

// On busy cores, the watch can be held up between its reading of the disk and that of the counter of pages.
func TestWritesDuringAReadingCountForTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(root, "proc"), 0o700))
		pages := 1
		write := func(mib int) {
			pages += mib << 20 / os.Getpagesize()
			require.NoError(t, os.WriteFile(filepath.Join(root, "proc/vmstat"), fmt.Appendf(nil, "pgalloc_normal %d\n", pages), 0o600))
		}
		write(0)
		duringReading := 0
		w := newWatch(root, root, cgroup.Group{}, func(string) (_, _ level) {
			write(duringReading)
			return level{90 << 20, 90 << 20}, noLimit()
		})
		w.Close() // the test takes the readings itself
		w.active = 1

		time.Sleep(time.Second)
		duringReading = 50
		require.Zero(t, w.count()[Disk])

		time.Sleep(time.Second)
		duringReading = 0
		write(45)
		require.EqualValues(t, 1, w.count()[Disk], "a file of 95 MiB may have come and gone")
	})
}
