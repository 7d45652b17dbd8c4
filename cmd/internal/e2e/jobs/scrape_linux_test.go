package jobs

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/view/viewtest"
	"focus/dataset"
	"focus/internal/slowtest"
)

// bytesRead returns what a process has read so far, by the count of the kernel.
func bytesRead(t *testing.T, pid int) (n int64) {
	t.Helper()
	counts, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	require.NoError(t, err)
	_, err = fmt.Sscanf(string(counts), "rchar: %d", &n)
	require.NoError(t, err)
	return n
}

func TestScrapesReadLessThanTheShardsOfARun(t *testing.T) {
	slowtest.Mark(t)
	dir := t.TempDir()
	require.NoError(t, viewtest.Run{ID: "0123456789", Tasks: 500, Size: 8, ShardBytes: 1 << 20}.Write(dir))
	run, err := dataset.Read(dir)
	require.NoError(t, err)

	addresses := make(chan string, 1)
	viewer := exec.Command(focusProgram(t), "view", dir, "--addr=127.0.0.1:0")
	viewer.Stderr = &watched{see: func(at string) { addresses <- at }}
	require.NoError(t, viewer.Start())
	defer func() {
		require.NoError(t, viewer.Process.Signal(os.Interrupt))
		require.NoError(t, viewer.Wait())
	}()
	slowtest.WaitUntil(t, "the viewer has an address", func() bool { return len(addresses) > 0 })
	base, key, _ := strings.Cut(<-addresses, "?key=")

	// An index would be read in the background, so the later scrapes give it time.
	for range 20 {
		require.Contains(t, page(t, base+"metrics", key), "focus_rollouts_scored_total")
	}
	require.Less(t, bytesRead(t, viewer.Process.Pid), run.Manifest.Pairs()[0].Bytes())
}
