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

	"focus/search/credit"
)

var update = flag.Bool("update", false, "write the digests in testdata")

// The rows of every strategy still have the recorded digest.
func TestDigestOfEveryStrategy(t *testing.T) {
	checkDigests(t, "testdata/digests_planned.txt", func(e Estimator) Estimator { return e })
}

// Without a plan, a root weighs as much as its rollouts.
func TestDigestOfEveryStrategyWithoutItsPlan(t *testing.T) {
	checkDigests(t, "testdata/digests.txt", func(e Estimator) Estimator {
		estimate := e.Estimate
		e.Estimate = func(tree credit.Tree) (*credit.Credit, error) {
			tree.Planned = 0
			return estimate(tree)
		}
		return e
	})
}

func checkDigests(t *testing.T, file string, wrap func(Estimator) Estimator) {
	all := strategies()
	var got bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, credit := range []string{"td", "shape"} {
			h, _ := listen(t, all[name], wrap(estimators()[credit]), clumsy, "agent.final_answer=false", "agent.max_tokens=512")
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
