package jobs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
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

func TestAScrapeReadsNeitherShardsNorTheManifest(t *testing.T) {
	slowtest.Mark(t)
	const shardBytes = 1 << 20
	dir := t.TempDir()
	require.NoError(t, viewtest.Run{ID: "0123456789", Tasks: 100, Size: 8, ShardBytes: shardBytes}.Write(dir))
	// An index is read in the background, at a time that no test knows. But the manifest comes first, so it gets the
	// size that it has in a long training.
	path := filepath.Join(dir, dataset.ManifestName)
	manifest, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, append(manifest, strings.Repeat(" ", shardBytes)...), 0o600))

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

	require.Contains(t, page(t, base+"metrics", key), "focus_rollouts_scored_total")
	require.Less(t, bytesRead(t, viewer.Process.Pid), int64(shardBytes/4))
}
