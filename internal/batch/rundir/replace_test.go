package rundir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeleteRowsKeepsTheOrigin(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{originName, metricsName} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(`{"id": "a"}`), 0o600))
	}
	claim, err := TakeOver(dir)
	require.NoError(t, err)
	require.NoError(t, DeleteRows(claim, dir))
	require.NoError(t, claim.Close())
	require.Equal(t, "a", ReadOrigin(dir).ID)
	require.NoFileExists(t, filepath.Join(dir, metricsName))
}
