package sandbox

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAStartRemovesTheTemporaryFoldersOfKilledJobs(t *testing.T) {
	start := func() *Host { // each has a sandbox.dir of its own
		h, err := New(t.Context(), Config{Dir: t.TempDir(), Command: []string{"unused"}})
		require.NoError(t, err)
		return h
	}
	t.Setenv("TMPDIR", t.TempDir())
	ofOlderRelease := filepath.Join(os.TempDir(), "focus-shown-123")
	require.NoError(t, os.Mkdir(ofOlderRelease, 0o700))
	living, killed := start(), start()
	inUse, err := living.TempDir()
	require.NoError(t, err)
	left, err := killed.TempDir()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(left, "python3"), nil, 0o600))
	require.NoError(t, killed.tempLocks[0].Close()) // as the kernel does after a kill

	require.NoError(t, start().Close())
	require.NoDirExists(t, left)
	require.DirExists(t, inUse)
	require.DirExists(t, ofOlderRelease, "its job may still run")
	require.NoError(t, living.Close())
	require.NoDirExists(t, inUse)
}
