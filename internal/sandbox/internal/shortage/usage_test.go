package shortage

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/host/hostlimit"
)

func TestTheUsageIsThatOfOwnProcessesInTheirContainer(t *testing.T) {
	m := &machine{t: t, root: t.TempDir()}
	_, known := NewMeter(m.root).Read()
	require.False(t, known)

	for name, text := range map[string]string{
		"proc/meminfo": "MemAvailable: 1000 kB", "proc/loadavg": "0 0 0 1/100 500", "proc/sys/kernel/pid_max": "32768",
		"proc/7/cgroup": "0::/", "proc/7/mountinfo": "1 0 0:1 / /cg ro - cgroup2 cgroup2 rw", "proc/7/limits": "Max open files 10 10", "proc/7/fd/0": "",
		"cg/memory.max": "9000", "cg/memory.current": "4000", "cg/cpu.max": "100 100", "cg/pids.max": "50", "cg/pids.current": "20",
	} {
		m.write(name, text)
	}
	require.NoError(t, os.Symlink("7", filepath.Join(m.root, "proc/self")))
	for id, parent := range map[int]int{7: 1, 8: 7, 5: 8, 9: 1} {
		m.write(fmt.Sprintf("proc/%d/stat", id), fmt.Sprintf("%d (a) b) R %d %s3 0", id, parent, strings.Repeat("0 ", 15)))
		m.write(fmt.Sprintf("proc/%d/statm", id), "900 30 20 0")
	}
	got, known := NewMeter(m.root).Read()
	require.True(t, known)
	assert.Equal(t, hostlimit.Usage{
		Memory:    hostlimit.Amount{Used: 30 * int64(os.Getpagesize()), Free: 5000},
		Processes: hostlimit.Amount{Used: 9, Free: 30},
		Files:     hostlimit.Amount{Used: 1, Free: 9},
		Runnable:  2, Cores: 1,
	}, got)
}

func TestTheKernelShowsTheMemoryOfAChild(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has /proc")
	}
	const size = 32 << 20
	child := exec.Command("dd", fmt.Sprint("bs=", size), "if=/dev/zero")
	out, err := child.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, child.Start())
	defer func() {
		require.NoError(t, child.Process.Kill())
		_ = child.Wait() // it was killed
	}()
	_, err = out.Read(make([]byte, 1)) // dd has filled its buffer, and waits for the pipe
	require.NoError(t, err)

	id := fmt.Sprint(child.Process.Pid)
	assert.InEpsilon(t, size, privateBytes("/proc/"+id), 0.25)
	threads := map[string]int64{}
	for _, p := range ownProcesses("/proc") {
		threads[p.id] = p.threads
	}
	assert.Positive(t, threads[id])
	assert.NotContains(t, threads, fmt.Sprint(os.Getppid()))
}
