package shortage

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/throttle"
	"focus/internal/sandbox/internal/cgroup"
)

// pod returns the files of a container of 8 GiB that the kernel ends as a whole. more has pairs of a name and a text.
func pod(freeMiB int64, more ...string) map[string]string {
	files := map[string]string{"cg/memory.oom.group": "1", "cg/memory.max": "8589934592", "cg/memory.current": fmt.Sprint((8192 - freeMiB) << 20)}
	for i := 0; i < len(more); i += 2 {
		files[more[i]] = more[i+1]
	}
	return files
}

func TestSandboxesOfAPodStartOnlyWhileMemoryIsFree(t *testing.T) {
	const all = 20
	for _, c := range []struct {
		name  string
		files map[string]string
		want  int
	}{
		{"full", pod(127), 0},
		{"room for one", pod(128), 1},
		{"room for three", pod(700), 3},
		{"the reserve has a bound", pod(1152), all},
		{"full of cached files", pod(0, "cg/memory.stat", "inactive_file 4000000000"), all},
		{"single processes are killed", pod(0, "cg/memory.oom.group", "0"), all},
		{"the setting is in a group above", pod(0, "proc/self/cgroup", "0::/job", "cg/job/memory.oom.group", "0"), 0},
		{"the node is short", pod(4000, "proc/meminfo", "MemTotal: 16000000 kB\nMemAvailable: 400000 kB"), 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			onMachine(t, c.files, func(m *machine) {
				started := 0
				for ; started < all; started++ {
					if err := m.Track().Starting(); err != nil {
						requireShortage(m.t, "no memory left", err)
						break
					}
				}
				assert.Equal(m.t, c.want, started)
			})
		})
	}
}

func TestAllWorkEndsInASmallPod(t *testing.T) {
	const freeMiB, eachMiB = 700, 200
	onMachine(t, pod(freeMiB), func(m *machine) {
		var mu sync.Mutex
		free := int64(freeMiB)
		take := func(mib int64) {
			mu.Lock()
			defer mu.Unlock()
			free -= mib
			assert.Positive(m.t, free, "the kernel would end the pod")
			m.write("cg/memory.current", pod(free)["cg/memory.current"])
		}
		play := func(context.Context) error {
			box := m.Track()
			defer box.Close()
			mu.Lock()
			err := box.Starting()
			if err == nil {
				box.Started(cgroup.Group{})
				err = box.Begin()
			}
			mu.Unlock()
			if err != nil {
				return err
			}
			time.Sleep(time.Millisecond) // a program takes its memory only after its start
			take(eachMiB)
			time.Sleep(time.Millisecond)
			take(-eachMiB)
			return nil
		}
		ctx := throttle.With(m.t.Context(), nil)
		lane := throttle.Lane{Sandboxed: true}
		var rollouts sync.WaitGroup
		for range 40 {
			rollouts.Go(func() { assert.NoError(m.t, lane.Do(ctx, play)) })
		}
		rollouts.Wait()
	})
}
