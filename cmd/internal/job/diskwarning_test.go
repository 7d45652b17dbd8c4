package job

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/rundir"
)

func TestTheForecastOfAFullDisk(t *testing.T) {
	const gb, noLimit = 1e9, math.MaxInt64
	// In each case, the run writes a group of 1 GB in a minute.
	for name, c := range map[string]struct {
		minutes, groupsLeft int
		free, room          int64
		want                time.Duration
	}{
		"an endless training":          {5, 0, 6000 * gb, noLimit, 100 * time.Hour},
		"a disk that lasts for months": {5, 0, 50_000 * gb, noLimit, 0},
		"the job ends first":           {5, 5999, 6000 * gb, noLimit, 0},
		"the disk is full first":       {5, 6001, 6000 * gb, noLimit, 100 * time.Hour},
		"the limit fits":               {5, 0, 6000 * gb, 5999 * gb, 0},
		"the limit is too high":        {5, 0, 6000 * gb, 6001 * gb, 100 * time.Hour},
		"too early for so far ahead":   {1, 0, 6000 * gb, noLimit, 0},
		"early, and soon full":         {1, 0, 60 * gb, noLimit, time.Hour},
		"no group yet":                 {0, 0, 1, noLimit, 0},
	} {
		growth := rundir.Growth{Bytes: int64(c.minutes) * gb, Groups: c.minutes, Room: c.room}
		in, fills := diskForecast{growth, time.Duration(c.minutes) * time.Minute, c.free, c.groupsLeft}.fullIn()
		require.Equal(t, c.want != 0, fills, name)
		if fills {
			require.InDelta(t, c.want, in, float64(time.Second), name)
		}
	}
}
