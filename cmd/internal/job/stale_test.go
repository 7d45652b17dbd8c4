package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/rundir"
	"focus/policy"
)

func TestAJobSaysThatItsLastServerIsBackWithOlderWeights(t *testing.T) {
	p := rundir.Progress{Servers: []policy.Server{{URL: "a", State: "stale", Reason: "has other weights", Ejections: 1}}}
	require.Equal(t, "server a is back, but gets no work: it has other weights", staleWarning(p))
	p.Servers = append(p.Servers, policy.Server{State: "up"})
	require.Empty(t, staleWarning(p), "an update reaches one replica first")
}
