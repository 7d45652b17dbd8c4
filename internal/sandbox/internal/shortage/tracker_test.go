package shortage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/sandbox/internal/cgroup"
)

// machine is a host with cgroups of version 2, whose numbers a test writes.
type machine struct {
	*Watch
	t             *testing.T
	root          string
	bytes, inodes atomic.Int64
}

const freeAtFirst = 300 << 20

// onMachine runs a test on a healthy machine, apart from these files.
func onMachine(t *testing.T, files map[string]string, test func(*machine)) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{t: t, root: t.TempDir()}
		m.bytes.Store(freeAtFirst)
		m.inodes.Store(3000)
		for name, text := range map[string]string{
			"proc/self/cgroup": "0::/", "proc/self/mountinfo": "1 0 0:1 / /cg ro - cgroup2 cgroup2 rw", "proc/vmstat": "pgalloc_normal 1",
			"proc/loadavg": "0 0 0 1/100 500", "proc/sys/kernel/pid_max": "32768", "cg/memory.events": "oom_kill 7", "cg/pids.events.local": "max 7",
			"box/memory.events": "oom_kill 0", "box/memory.events.local": "oom 0", "box/pids.max": "50", "box/pids.peak": "9",
		} {
			m.write(name, text)
		}
		for name, text := range files {
			m.write(name, text)
		}
		m.Watch = newWatch(m.root, m.root, cgroup.Group{}, func(string) (_, _ level) {
			return level{m.bytes.Load(), 1 << 30}, level{m.inodes.Load(), 3000}
		})
		defer m.Close()
		test(m)
	})
}

func (m *machine) write(name, text string) {
	file := filepath.Join(m.root, name)
	require.NoError(m.t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(m.t, os.WriteFile(file, []byte(text+"\n"), 0o600))
}

// begin starts a command in a new sandbox.
func (m *machine) begin(ownCgroup bool) *Tracker {
	var group cgroup.Group
	if ownCgroup {
		dir := filepath.Join(m.root, "box")
		group = cgroup.Group{Memory: dir, Processes: dir, Unified: true}
	}
	box := m.Track()
	require.NoError(m.t, box.Starting())
	box.Started(group)
	require.NoError(m.t, box.Begin())
	synctest.Wait()
	return box
}

// late lets the next reading come a second after the last one.
func (m *machine) late() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.readAt = m.readAt.Add(-time.Second)
}

func writes(pairs ...string) func(*machine) {
	return func(m *machine) {
		for i := 0; i < len(pairs); i += 2 {
			m.write(pairs[i], pairs[i+1])
		}
	}
}

func forAMoment(gauge *atomic.Int64, free int64) {
	before := gauge.Swap(free)
	time.Sleep(15 * time.Millisecond)
	gauge.Store(before)
	time.Sleep(15 * time.Millisecond)
}

func allocates(bytes int) func(*machine) {
	return func(m *machine) {
		m.inodes.Store(1e9)
		time.Sleep(15 * time.Millisecond)
		m.write("proc/vmstat", fmt.Sprint("pgalloc_dma 2\npgalloc_normal ", bytes/os.Getpagesize()))
		m.late()
	}
}

func squeezes(m *machine) {
	m.write("cg/memory.max", "1000000000")
	m.write("cg/memory.current", "990000000")
	time.Sleep(15 * time.Millisecond)
}

func requireShortage(t *testing.T, want string, err error) {
	t.Helper()
	if want == "" {
		require.NoError(t, err)
		return
	}
	require.ErrorContains(t, err, want)
	require.True(t, blame.IsShortage(err))
}

func TestWhatHitsACommand(t *testing.T) {
	const memory, processes, disk, inodes = "no memory left", "no processes left", "was full", "no inodes left"
	for _, c := range []struct {
		name      string
		ownCgroup bool
		happens   func(*machine)
		outcome   Outcome
		want      string
	}{
		{"only words", false, writes(), Outcome{Failed: true, Output: []byte("No space left on device, Disk quota exceeded")}, ""},
		{"words where the quota is hidden", false, func(m *machine) { m.hiddenQuota = true }, Outcome{Output: []byte("Disk quota exceeded")}, disk},
		{"a kill in the job's group", false, writes("cg/memory.events", "oom_kill 8"), Outcome{}, memory},
		{"a kill, and more memory than its own limit", false, writes("cg/memory.events", "oom_kill 8"), Outcome{Exceeded: Memory}, ""},
		{"a kill, and more of something else", false, writes("cg/memory.events", "oom_kill 8"), Outcome{Exceeded: Disk}, memory},
		{"a kill in another sandbox's group", true, writes("cg/memory.events", "oom_kill 8"), Outcome{}, ""},
		{"a kill in its group", true, writes("box/memory.events", "oom_kill 1"), Outcome{}, memory},
		{"a kill for the limit of its group", true, writes("box/memory.events", "oom_kill 1", "box/memory.events.local", "oom 1"), Outcome{}, ""},
		{"a time limit with nearly all memory taken", false, squeezes, Outcome{TimedOut: true}, memory},
		{"no time limit with nearly all memory taken", false, squeezes, Outcome{Failed: true}, ""},
		{"a time limit with memory left", false, func(*machine) { time.Sleep(15 * time.Millisecond) }, Outcome{TimedOut: true}, ""},
		{"a failed fork in the job's group", false, writes("cg/pids.events.local", "max 8"), Outcome{}, processes},
		{"a failed fork in its group", true, writes("box/pids.events", "max 1"), Outcome{}, processes},
		{"a failed fork at the limit of its group", true, writes("box/pids.events", "max 1", "box/pids.peak", "50"), Outcome{}, ""},
		{"a failed fork, and more processes than its own limit", true, writes("box/pids.events", "max 1"), Outcome{Exceeded: Processes}, ""},
		{"no process id is left", false, writes("proc/loadavg", "0 0 0 1/32467 501"), Outcome{}, processes},
		{"all process ids were given out", false, writes("proc/loadavg", "0 0 0 1/100 33000"), Outcome{}, processes},
		{"the disk is full for a moment", false, func(m *machine) { forAMoment(&m.bytes, 1<<20) }, Outcome{}, disk},
		{"the disk is half full for a moment", false, func(m *machine) { forAMoment(&m.bytes, freeAtFirst/2) }, Outcome{}, ""},
		{"no inode is left for a moment", false, func(m *machine) { forAMoment(&m.inodes, 5) }, Outcome{}, inodes},
		{"a late reading, after enough pages to fill the disk", false, allocates(freeAtFirst), Outcome{}, disk},
		{"a late reading, after fewer pages", false, allocates(freeAtFirst / 2), Outcome{}, ""},
		{"a late reading, with few inodes", false, (*machine).late, Outcome{}, ""},
		{"the same, and a failed command", false, (*machine).late, Outcome{Failed: true}, inodes},
		{"a very late reading", false, func(m *machine) { m.late(); m.late() }, Outcome{}, inodes},
	} {
		t.Run(c.name, func(t *testing.T) {
			onMachine(t, nil, func(m *machine) {
				box := m.begin(c.ownCgroup)
				c.happens(m)
				requireShortage(m.t, c.want, box.End(c.outcome))
			})
		})
	}
}

func TestADiskThatWasFullAtTheStartOfACommandHasHitIt(t *testing.T) {
	onMachine(t, nil, func(m *machine) {
		m.bytes.Store(1 << 20)
		box := m.begin(false)
		m.bytes.Store(freeAtFirst)
		requireShortage(m.t, "was full", box.End(Outcome{}))
	})
}

func TestAKillForItsOwnLimitExcusesNoLaterOne(t *testing.T) {
	onMachine(t, nil, func(m *machine) {
		box := m.begin(true)
		writes("box/memory.events", "oom_kill 1", "box/memory.events.local", "oom 1")(m)
		require.NoError(m.t, errors.Join(box.End(Outcome{}), box.Begin()))
		m.write("box/memory.events", "oom_kill 2")
		requireShortage(m.t, "no memory left", box.End(Outcome{}))
	})
}

func TestBetweenCommandsOnlyASandboxWithProcessesIsHit(t *testing.T) {
	for want, idle := range map[string]bool{"": true, "no memory left": false} {
		onMachine(t, nil, func(m *machine) {
			box := m.begin(false)
			require.NoError(m.t, errors.Join(box.End(Outcome{}), box.Between(func() bool { return idle })))
			m.write("cg/memory.events", "oom_kill 8")
			// The process that was killed is gone by now.
			requireShortage(m.t, want, box.Between(func() bool { return true }))
			requireShortage(m.t, want, box.Begin())
		})
	}
}

func TestALongCommandEndsAtTheSecondLook(t *testing.T) {
	onMachine(t, nil, func(m *machine) {
		box := m.begin(false)
		m.write("cg/memory.events", "oom_kill 8")
		require.NoError(m.t, errors.Join(box.Between(func() bool { return false }), box.Lasting()))
		requireShortage(m.t, "no memory left", box.Lasting())
	})
}

func TestStartsLeaveThreadsForFocus(t *testing.T) {
	onMachine(t, map[string]string{"cg/pids.max": "130", "cg/pids.current": "100"}, func(m *machine) {
		first := m.Track()
		require.NoError(m.t, first.Starting())
		requireShortage(m.t, "no processes left", m.Track().Starting())
		first.Close()
		require.NoError(m.t, m.Track().Starting())
	})
}

func TestTheTasksOfAUserIncludeThoseInItsSandboxes(t *testing.T) {
	status := func(parent, uid, threads int) string {
		return fmt.Sprintf("Name:\ta\nPPid:\t%d\nUid:\t%d\t%[2]d\nThreads:\t%d", parent, uid, threads)
	}
	me := os.Getuid()
	onMachine(t, map[string]string{
		"proc/self/limits": "Max processes   150   150   processes",
		"proc/1/status":    status(0, me+1, 20), "proc/2/status": status(1, me, 5), "proc/3/status": status(2, me+9, 1), "proc/4/status": status(3, me+9, 60),
	}, func(m *machine) { assert.EqualValues(m.t, 150-66, m.tasks.last.free) })
}

func TestNamed(t *testing.T) {
	for text, want := range map[string]string{
		"write a: no space left on device\nclose a": "was full",
		"mkdir a: Disk quota exceeded":              "was full",
		"fork: resource temporarily unavailable":    "no processes left",
		"mount: cannot allocate memory":             "no memory left",
		"open /no space left on device/a: denied":   "",
		"make a namespace: no space left on device": "",
	} {
		requireShortage(t, want, Named(errors.New(text), "dir"))
	}
}

func TestWarnings(t *testing.T) {
	for _, c := range []struct {
		name  string
		files map[string]string
		want  string
	}{
		{"a healthy machine", nil, "^$"},
		{"only the machine counts kills", map[string]string{"cg/memory.events": "", "proc/vmstat": "oom_kill 0"}, "^$"},
		{"no counter of kills", map[string]string{"cg/memory.events": ""}, `^focus cannot tell .* memory \(there is no counter[^\n]*$`},
		{"no overcommit", map[string]string{"proc/sys/vm/overcommit_memory": "2"}, "cannot tell .*overcommit"},
		{"no cgroups to read", map[string]string{"proc/self/mountinfo": ""}, `^focus cannot tell .* memory .* or processes[^\n]*$`},
		{"a small size of files", map[string]string{"proc/self/limits": "Max file size  1  1000  bytes"}, "cannot tell .*ulimit -f"},
		{"a pod", pod(4000), `^[^\n]*memory.oom.group.*singleProcessOOMKill[^\n]*$`},
		{"a small machine", map[string]string{"proc/meminfo": "MemTotal:  512000 kB"}, `^this job has only 500 MB of memory \(sandbox.memory_mb is 1024\)\.`},
		{"a small container", map[string]string{"cg/memory.max": "524288000", "cg/pids.max": "300"}, `^this job has only 500 MB .* and room for 300 processes[^\n]*$`},
	} {
		t.Run(c.name, func(t *testing.T) {
			onMachine(t, c.files, func(m *machine) { assert.Regexp(m.t, c.want, strings.Join(m.Warnings(1<<30, 100<<20, 512), "\n")) })
		})
	}
}
