package rundir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheLastLineIsFoundBeyondTheUsualTail(t *testing.T) {
	older := strings.Repeat(`{"elapsed_s":1}`+"\n", usualTail)
	long := strings.Repeat(" ", 5*usualTail)
	for name, c := range map[string]struct{ line, damage string }{
		"a short line":     {`{"elapsed_s":2}`, ""},
		"a long line":      {`{"elapsed_s":2` + long + `}`, ""},
		"a long cut line":  {`{"elapsed_s":2}`, `{"elapsed_s":3` + long},
		"many wrong lines": {`{"elapsed_s":2}`, strings.Repeat("wrong\n", usualTail)},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), metricsName)
			whole := older + c.line + "\n"
			require.NoError(t, os.WriteFile(path, []byte(whole+c.damage), 0o600))
			last, err := continueMetrics(path)
			require.NoError(t, err)
			require.Equal(t, 2.0, last.Elapsed)
			info, err := os.Stat(path)
			require.NoError(t, err)
			require.EqualValues(t, len(whole), info.Size())
		})
	}
}
