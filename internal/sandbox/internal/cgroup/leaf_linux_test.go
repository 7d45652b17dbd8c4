package cgroup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAJobMovesOnlyItsOwnProcessesInAGroupThatIsNotDelegated(t *testing.T) {
	child := exec.Command("sleep", "100")
	require.NoError(t, child.Start())
	defer func() {
		require.NoError(t, child.Process.Kill())
		require.Error(t, child.Wait())
	}()
	for _, c := range []struct {
		name  string
		pid   int
		moves bool
	}{{"itself", os.Getpid(), true}, {"its child", child.Process.Pid, true}, {"its parent", os.Getppid(), false}} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(dir, "cgroup.procs"), fmt.Appendln(nil, c.pid), 0o600))
			require.NoError(t, moveToLeaf(dir))
			_, missing := os.Stat(filepath.Join(dir, leaf, "cgroup.procs"))
			require.Equal(t, c.moves, missing == nil)
		})
	}
}
