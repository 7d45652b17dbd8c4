package rundir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhatPythonPrintsHasABoundInEveryRun(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, printedName)
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	require.NoError(t, os.Truncate(path, largestLog))
	log := Printed(dir, 0)
	_, err := log.Write([]byte("\nthe last line\n"))
	require.NoError(t, err)
	require.NoError(t, log.Close())
	kept, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "the last line\n", string(kept))
}
