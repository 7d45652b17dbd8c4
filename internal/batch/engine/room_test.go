package engine

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/host/concurrency"
	"focus/internal/host/hostlimit"
)

func TestCommandsTakeHalfOfEachResource(t *testing.T) {
	const plenty = 1 << 40
	for name, c := range map[string]struct {
		megabytes, processes, files int64
		fits                        int
		short                       concurrency.Resource
	}{
		"memory":     {60_000, plenty, plenty, 300, concurrency.Memory},
		"processes":  {plenty, 4000, plenty, 200, concurrency.Processes},
		"open files": {plenty, plenty, 1000, 125, concurrency.OpenFiles},
		"plenty":     {plenty, plenty, plenty, 400, ""},
	} {
		r := room{weight: OwnProcesses}
		// The job itself takes 50 of each. A rollout takes 100 MB, 10 threads and 4 files.
		for _, n := range []int64{0, 200, 3} {
			r.measure(hostlimit.Usage{
				Memory:    hostlimit.Amount{Used: (50 + 100*n) << 20, Free: (c.megabytes - 100*n) << 20},
				Processes: hostlimit.Amount{Used: 50 + 10*n, Free: c.processes - 10*n},
				Files:     hostlimit.Amount{Used: 50 + 4*n, Free: c.files - 4*n},
			}, int(n))
		}
		assert.Equal(t, c.fits, r.fits, name)
		assert.Equal(t, c.short, r.short, name)
	}
}
