package firstgc

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func setting() int {
	read := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(read)
	return int(read[0].Value.Uint64())
}

func TestOnlyTheFirstCollectionIsPutOff(t *testing.T) {
	const inChild = "FOCUS_TEST_FIRSTGC"
	for _, c := range []struct {
		name, variable string
		first, later   int
	}{
		{"no setting", "GOGC=", 300, 100},
		{"a percentage", "GOGC=25", 25, 25},
		{"a limit", "GOMEMLIMIT=1GiB", 100, 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			if os.Getenv(inChild) == "" {
				child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=9m", "-test.run", t.Name())
				child.Env = []string{inChild + "=1", c.variable}
				out, err := child.CombinedOutput()
				require.NoError(t, err, "%s", out)
				require.Contains(t, string(out), "--- PASS: "+t.Name())
				return
			}
			require.Equal(t, c.first, setting())
			runtime.GC()
			slowtest.WaitUntil(t, "the usual setting is back", func() bool { return setting() == c.later })
		})
	}
}
