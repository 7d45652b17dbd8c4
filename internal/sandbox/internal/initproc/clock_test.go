package initproc

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

func TestTheTimeOfASample(t *testing.T) {
	for _, c := range []struct {
		name   string
		sample sample
		cores  float64
		want   time.Duration
	}{
		{"one thread on many cores", sample{wall: 100 * ms, cpu: 100 * ms, runnable: 1}, 64, 100 * ms},
		{"one thread on a busy host", sample{wall: 100 * ms, cpu: 10 * ms, runnable: 1}, 64, 10 * ms},
		{"a thread for each core", sample{wall: 100 * ms, cpu: 400 * ms, runnable: 4}, 4, 100 * ms},
		{"more threads than cores", sample{wall: 100 * ms, cpu: 800 * ms, runnable: 8}, 2, 400 * ms},
		{"one core counts all CPU time", sample{wall: 100 * ms, cpu: 200 * ms, runnable: 2}, 1, 200 * ms},
		{"half a core", sample{wall: 100 * ms, cpu: 100 * ms, runnable: 1}, 0.5, 200 * ms},
		{"threads that have just ended", sample{wall: 100 * ms, cpu: 6400 * ms, runnable: 1}, 64, 100 * ms},
		{"waiting for a CPU or the disk", sample{wall: 100 * ms}, 4, 0},
		{"computing, and then waiting for focus", sample{wall: 100 * ms, cpu: 30 * ms}, 4, 30 * ms},
		{"sleeping", sample{wall: 100 * ms, cpu: 10 * ms, idle: true}, 4, 100 * ms},
		{"computing, and then sleeping", sample{wall: 100 * ms, cpu: 150 * ms, idle: true}, 1, 150 * ms},
		{"the init process has waited", sample{wall: 5000 * ms, idle: true}, 4, 200 * ms},
		{"no time between the looks", sample{cpu: 10 * ms, runnable: 1}, 4, 10 * ms},
	} {
		t.Run(c.name, func(t *testing.T) { require.Equal(t, c.want, c.sample.timeOn(c.cores)) })
	}
}

// The command is a build: one thread for 1 s, then 8 threads for 2 s each, then a sleep of 1 s.
func TestTheLoadOfTheHostDoesNotChangeTheTime(t *testing.T) {
	for _, c := range []struct {
		cores float64
		want  time.Duration
	}{{1, 18 * time.Second}, {4, 6 * time.Second}, {8, 4 * time.Second}, {64, 4 * time.Second}} {
		// free is how many cores the host really has left for the sandbox.
		for _, free := range []float64{0.1, 1, 2, 64} {
			t.Run(fmt.Sprintf("%v cores, of which %v are free", c.cores, free), func(t *testing.T) {
				var used time.Duration
				compute := func(threads int, each time.Duration) {
					perTick := time.Duration(min(float64(threads), free) * float64(tick))
					for left := time.Duration(threads) * each; left > 0; left -= perTick {
						used += sample{wall: tick, cpu: min(left, perTick), runnable: threads}.timeOn(c.cores)
					}
				}
				compute(1, time.Second)
				compute(8, 2*time.Second)
				for range time.Second / tick {
					used += sample{wall: tick, idle: true}.timeOn(c.cores)
				}
				require.Equal(t, c.want, used)
			})
		}
	}
}
