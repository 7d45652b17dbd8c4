package first

import (
	"bytes"
	"os"
	"syscall"
)

// killCounter is the file of [Setup].Cgroup.
const killCounter = 3

// exceeded returns a limit that the processes exceed together. The kernel's own count of processes is for each user.
func (f *first) exceeded(c census) Limit {
	switch {
	case c.threads > f.Processes:
		return LimitProcesses
	case !f.Cgroup && c.exceeds(f.Memory):
		return LimitMemory
	}
	return ""
}

// exceeds reports whether the processes use more memory than most, with each page counted once.
func (c census) exceeds(most uint64) bool {
	if c.resident <= most {
		return false
	}
	var sum uint64
	for _, pid := range c.live {
		text, err := os.ReadFile("/proc/" + pid + "/smaps_rollup")
		if _, rest, found := bytes.Cut(text, []byte("\nPss:")); found {
			sum += number(bytes.Fields(rest)[0]) << 10
		} else if f := stat("/proc/" + pid); err != nil && f != nil {
			sum += number(f[24]) * uint64(os.Getpagesize())
		}
	}
	return sum > most
}

// exceededUnseen measures what no folder and no process shows: open files without a name, and System V's shared memory.
func (f *first) exceededUnseen(c census) Limit {
	var memory, disk uint64
	seen := map[[2]uint64]bool{}
	for _, pid := range c.live {
		for _, fd := range names("/proc/" + pid + "/fd") {
			var st syscall.Stat_t
			path := "/proc/" + pid + "/fd/" + fd
			if syscall.Stat(path, &st) != nil || st.Nlink > 0 || seen[[2]uint64{st.Dev, st.Ino}] {
				continue
			}
			seen[[2]uint64{st.Dev, st.Ino}] = true
			if target, _ := os.Readlink(path); bytes.HasPrefix([]byte(target), []byte("/memfd:")) {
				memory += uint64(st.Blocks) * 512
			} else {
				disk += uint64(st.Blocks) * 512
			}
		}
	}
	segments, _ := os.ReadFile("/proc/sysvipc/shm") // gVisor has none
	for line := range bytes.Lines(segments) {
		const resident = 14
		if fields := bytes.Fields(line); len(fields) > resident {
			memory += number(fields[resident])
		}
	}
	switch {
	case memory > f.Memory:
		return LimitMemory
	case disk > f.FileSize:
		return LimitDisk
	}
	return ""
}

// killedForMemory reports whether the cgroup has ended a process since the last call. The caller holds the lock.
func (f *first) killedForMemory() bool {
	if !f.Cgroup {
		return false
	}
	var text [256]byte
	n, _ := syscall.Pread(killCounter, text[:], 0) // the cgroup outlives this process
	_, rest, _ := bytes.Cut(text[:max(0, n)], []byte("oom_kill "))
	count, _, _ := bytes.Cut(rest, []byte("\n"))
	before := f.kills
	f.kills = max(before, number(count))
	return f.kills > before
}
