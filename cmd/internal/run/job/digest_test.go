package job

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write testdata/digests.txt")

// The rows of every strategy still have the recorded digest.
func TestDigestOfEveryStrategy(t *testing.T) {
	const file = "testdata/digests.txt"
	all := strategies()
	var got bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, credit := range []string{"td", "shape"} {
			h, _ := listen(t, all[name], estimators()[credit], clumsy, "agent.final_answer=false")
			fmt.Fprintln(&got, name, credit, h.digest)
		}
	}
	if *update {
		require.NoError(t, os.MkdirAll("testdata", 0o755))
		require.NoError(t, os.WriteFile(file, got.Bytes(), 0o600))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), got.String())
}
