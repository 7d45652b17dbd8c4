package shortage

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"focus/internal/host/hostlimit"
)

// Capacity is what the job's container has, or else its machine.
type Capacity struct {
	Cores int
	// Memory is in bytes.
	Memory int64
}

// ReadCapacity returns the capacity of this process.
func ReadCapacity() Capacity {
	view := hostlimit.Look("/")
	memory, _ := view.Memory()
	return Capacity{Cores: coresOf(view), Memory: memory}
}

func coresOf(view hostlimit.View) int {
	// GOMAXPROCS follows the cpuset and the quota of the process's own cgroup, but is at least 2.
	return int(min(int64(runtime.GOMAXPROCS(0)), view.CoreLimit()))
}

// ProcessLimit returns how many processes and threads the job can have at most.
func (w *Watch) ProcessLimit() int64 {
	limit, _ := w.view.Processes()
	return min(limit, w.table.machine, w.table.user)
}

// Warnings returns at most three lines for the start of a job: what the host does not show, whether a lack of memory
// ends the job, and which limits of a sandbox the host can never give. They are in bytes, and in processes.
func (w *Watch) Warnings(memory, disk, processes int64) (lines []string) {
	if w == nil {
		return nil
	}
	if hidden := w.hidden(memory, disk, processes); hidden != nil {
		lines = append(lines, "focus cannot tell when this machine runs out of "+strings.Join(hidden, " or ")+
			". A right rollout can then get a low reward, so leave room for all sandboxes")
	}
	if w.killsGroup {
		lines = append(lines, groupKillWarning)
	}
	var less []string
	if has, _ := w.view.Memory(); has < memory {
		less = append(less, fmt.Sprintf("%d MB of memory (sandbox.memory_mb is %d)", has>>20, memory>>20))
	}
	if bytes, _ := w.readDisk(w.dir); bytes.free < disk {
		less = append(less, fmt.Sprintf("%d MB free in %s (sandbox.disk_mb is %d)", max(0, bytes.free)>>20, filepath.Dir(w.dir), disk>>20))
	}
	if has := w.ProcessLimit(); has < processes {
		less = append(less, fmt.Sprintf("room for %d processes (sandbox.processes is %d)", has, processes))
	}
	if less != nil {
		lines = append(lines, "this job has only "+strings.Join(less, " and ")+
			". A reply that takes it all gets no reward, and stops the job. With a lower limit, it counts as the model's mistake")
	}
	return lines
}

// hidden names what can run out without a sign, below these limits of a sandbox.
func (w *Watch) hidden(memory, disk, processes int64) (names []string) {
	_, countsKills := hostlimit.Number(w.killFile, "oom_kill")
	overcommit, _ := hostlimit.Number(w.file("proc/sys/vm/overcommit_memory"), "")
	addresses, _ := ulimit(w.root, "address space")
	data, _ := ulimit(w.root, "data size")
	// A sandbox raises these two to its own limits, as far as the hard ones allow.
	_, fileSize := ulimit(w.root, "file size")
	_, tasks := ulimit(w.root, "processes")
	// In the last three cases the kernel refuses memory, and kills nothing.
	switch {
	case !countsKills:
		names = append(names, "memory (there is no counter oom_kill)")
	case overcommit == 2:
		names = append(names, "memory (vm.overcommit_memory is 2)")
	case addresses < memory:
		names = append(names, "memory (ulimit -v is below sandbox.memory_mb)")
	case data < memory:
		names = append(names, "memory (ulimit -d is below sandbox.memory_mb)")
	}
	if w.view.ProcessesHidden {
		names = append(names, "processes (pids.events of its cgroup cannot be read)")
	} else if w.table.missesTasks() {
		names = append(names, "processes (ulimit -u also counts those of your user id outside this container)")
	} else if w.table.user == hostlimit.Unlimited && tasks < processes {
		// The limit does not hold for the job's root, but it does for each user of a sandbox.
		names = append(names, "processes (ulimit -u is below sandbox.processes)")
	}
	switch {
	case w.hiddenQuota:
		names = append(names, "disk (the quota of sandbox.dir cannot be read)")
	case w.hiddenScratch:
		names = append(names, "disk (name a volume in sandbox.dir)")
	case fileSize < disk:
		names = append(names, "disk (ulimit -f is below sandbox.disk_mb)")
	}
	return names
}

// ulimit returns a limit of this process, by its name in /proc/self/limits.
func ulimit(root, name string) (soft, hard int64) {
	text, _ := os.ReadFile(filepath.Join(root, "proc/self/limits")) // then it has none
	_, rest, _ := strings.Cut(string(text), "Max "+name+" ")
	words := append(strings.Fields(rest), "", "")
	limit := func(word string) int64 {
		n, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return hostlimit.Unlimited
		}
		return n
	}
	return limit(words[0]), limit(words[1])
}
