package initproc

import (
	"bytes"
	"os"
	"strings"
	"syscall"
)

// oomCounterFD is the file descriptor that counts the kills of the cgroup, if [Setup].Cgroup is set.
const oomCounterFD = 3

// exceeded returns a limit that the processes exceed together, or nothing.
func (ip *initProcess) exceeded(c census) Limit {
	switch {
	case c.threads > ip.Processes:
		// RLIMIT_NPROC counts for each user, and a sandbox can have several.
		return LimitProcesses
	case !ip.Cgroup && c.exceedsMemory(ip.Memory):
		return LimitMemory
	}
	return ""
}

// exceedsMemory reports whether the processes use more memory than limit, with each page counted once.
func (c census) exceedsMemory(limit uint64) bool {
	// The resident size is cheap to read, but counts a shared page for each process, as after a fork.
	// So it can prove only that the limit is kept.
	if c.resident <= limit {
		return false
	}
	var sum uint64
	for _, pid := range c.live {
		text, err := os.ReadFile("/proc/" + pid + "/smaps_rollup")
		if _, rest, found := bytes.Cut(text, []byte("\nPss:")); found {
			sum += number(bytes.Fields(rest)[0]) << 10
		} else if f := stat("/proc/" + pid); err != nil && f != nil {
			sum += number(f[statResident]) * uint64(os.Getpagesize())
		}
	}
	return sum > limit
}

// exceededByUnnamed measures what no folder and no process shows: open files without a name, and System V's shared memory.
func (ip *initProcess) exceededByUnnamed(c census) Limit {
	var memory, disk uint64
	seen := map[[2]uint64]bool{}
	for _, pid := range c.live {
		for _, fd := range numberedEntries("/proc/" + pid + "/fd") {
			var st syscall.Stat_t
			path := "/proc/" + pid + "/fd/" + fd
			if syscall.Stat(path, &st) != nil || st.Nlink > 0 {
				continue // the supervisor measures the files that have a name
			}
			inode := [2]uint64{st.Dev, st.Ino}
			if seen[inode] {
				continue
			}
			seen[inode] = true
			target, _ := os.Readlink(path)
			if strings.HasPrefix(target, "/memfd:") {
				memory += uint64(st.Blocks) * 512
			} else {
				disk += uint64(st.Blocks) * 512
			}
		}
	}
	var segments []byte
	// Under Landlock, commands can make no segments, and the file lists the segments of the host.
	if ip.broker == nil {
		segments, _ = os.ReadFile("/proc/sysvipc/shm") // gVisor has none
	}
	for line := range bytes.Lines(segments) {
		const resident = 14
		if fields := bytes.Fields(line); len(fields) > resident {
			memory += number(fields[resident])
		}
	}
	switch {
	case memory > ip.Memory:
		return LimitMemory
	case disk > ip.FileSize:
		return LimitDisk
	}
	return ""
}

// killedForMemory reports whether the cgroup has ended a process since the last call. The caller holds the lock.
func (ip *initProcess) killedForMemory() bool {
	if !ip.Cgroup {
		return false
	}
	var text [256]byte
	n, _ := syscall.Pread(oomCounterFD, text[:], 0) // the cgroup outlives this process
	_, rest, _ := bytes.Cut(text[:max(0, n)], []byte("oom_kill "))
	count, _, _ := bytes.Cut(rest, []byte("\n"))
	before := ip.oomKills
	ip.oomKills = max(before, number(count))
	return ip.oomKills > before
}
