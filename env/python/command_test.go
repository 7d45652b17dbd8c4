package python

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestWorkersShareBytecodeOnlyInAFolderThatIsGiven(t *testing.T) {
	slowtest.Mark(t)
	folder := t.TempDir()
	for _, c := range []struct {
		folder string
		shared float64
	}{{"", 0}, {filepath.Join(folder, "missing"), 0}, {folder, 1}, {folder, 1}} {
		h := newHost(t, 1, time.Minute)
		h.Environ = []string{"FOCUS_TEST_BYTECODE=" + c.folder}
		r := load(t, h, "import __main__\ndef score(response):\n    return float(bool(__main__.codes))\n")
		require.Equal(t, &c.shared, r.Score(t.Context(), samples("4"))[0].Value, c.folder)
	}
	files, err := os.ReadDir(folder)
	require.NoError(t, err)
	require.Len(t, files, 1)
}
