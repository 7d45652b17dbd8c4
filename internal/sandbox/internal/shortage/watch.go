package shortage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/host/hostlimit"
	"focus/internal/sandbox/internal/cgroup"
)

// Resource is what can run out.
type Resource int

// The resources. Disk is its blocks.
const (
	Memory Resource = iota + 1
	Processes
	Disk
	Inodes
	resources
)

// counts grow whenever a resource runs out.
type counts [resources]int64

// doubts count the readings at which the memory was nearly full, and those that came late for the free inodes.
// They explain only an outcome that fits them.
type doubts struct{ memory, inodes int64 }

// Watch watches the host for all sandboxes of a job. It is safe for concurrent use. A nil Watch sees nothing.
type Watch struct {
	root, dir string
	view      hostlimit.View
	// killFile and forkFiles have the counters of the kernel.
	killFile  string
	forkFiles []string
	// killsGroup says that the first kill for memory would end this process too.
	killsGroup bool
	// jobOOMs belongs to the cgroup above the cgroups of the sandboxes.
	jobOOMs *cgroup.OOMs
	// readDisk is the function of this name, except in tests.
	readDisk func(dir string) (bytes, inodes level)
	// hiddenQuota says that the disk can have a quota which readDisk does not see, and hiddenScratch that it cannot
	// read the second file system.
	hiddenQuota, hiddenScratch bool

	// wake tells the goroutine that reads the gauges of a change of active, and stop ends it.
	wake, stop chan struct{}
	reading    sync.WaitGroup

	mu sync.Mutex
	// active counts the sandboxes that may have processes, and starting those that are being opened.
	active, starting     int
	bytes, inodes, tasks gauge
	table                processTable
	// readAt is the time of the last reading. allocated is the bytes of all pages that were allocated by allocatedAt.
	readAt, allocatedAt time.Time
	allocated           int64
	// alarms counts the alarms of the gauges. kills and failedForks are the last values of the counters.
	alarms             counts
	kills, failedForks int64
	// doubts are weaker than alarms. memoryReadAt is the time of the last reading of the memory.
	doubts       doubts
	memoryReadAt time.Time
	// last is the last shortage that has hit a sandbox.
	last error
}

// New begins to watch. dir is the folder of the job's sandboxes, and job the cgroup above theirs, or none.
// scratch is on a second file system that they write to, or empty.
func New(dir, scratch string, job cgroup.Group) *Watch {
	if scratch == "" {
		return newWatch("/", dir, job, readDisk)
	}
	w := newWatch("/", dir, job, func(dir string) (_, _ level) {
		bytes, inodes := readDisk(dir)
		scratchBytes, scratchInodes := readDisk(scratch)
		return bytes.tighter(scratchBytes), inodes.tighter(scratchInodes)
	})
	bytes, _ := readDisk(scratch)
	w.hiddenScratch = bytes == noLimit()
	return w
}

func newWatch(root, dir string, job cgroup.Group, readDisk func(string) (_, _ level)) *Watch {
	w := &Watch{
		root: root, dir: dir, view: hostlimit.Look(root), jobOOMs: job.CountOOMs(), table: newProcessTable(root),
		readDisk: readDisk, hiddenQuota: hasHiddenQuota(dir),
		wake: make(chan struct{}, 1), stop: make(chan struct{}),
		bytes:  gauge{margin: marginBytes, fastest: fastestBytes},
		inodes: gauge{margin: marginInodes, fastest: fastestInodes},
		tasks:  gauge{margin: marginProcesses, fastest: fastestProcesses},
	}
	w.killFile = w.view.KillFile()
	if w.killFile == "" {
		w.killFile = w.file("proc/vmstat") // it counts for the whole machine
	}
	w.killsGroup = w.view.KillsGroup()
	w.forkFiles = w.view.FailedForkFiles()
	w.count()
	w.reading.Go(w.keepReading)
	return w
}

func (w *Watch) file(name string) string { return filepath.Join(w.root, name) }

// Close ends the watch.
func (w *Watch) Close() {
	if w == nil {
		return
	}
	w.mu.Lock()
	select {
	case <-w.stop:
	default:
		close(w.stop)
	}
	w.mu.Unlock()
	w.reading.Wait()
	w.jobOOMs.Close()
}

// keepReading reads the gauges while any sandbox is active.
func (w *Watch) keepReading() {
	var next <-chan time.Time
	for {
		select {
		case <-w.stop:
			return
		case <-w.wake:
			w.mu.Lock()
		case <-next:
			w.mu.Lock()
			w.readGauges()
			w.readMemory()
		}
		next = nil
		if w.active > 0 {
			pause := min(w.bytes.pause(), w.inodes.pause(), w.tasks.pause())
			next = time.After(pause - time.Since(w.readAt))
		}
		w.mu.Unlock()
	}
}

// readGauges adds the alarms since the last reading. The caller holds the lock.
func (w *Watch) readGauges() {
	began := time.Now()
	var allocated int64
	if w.mayHaveFilled() {
		allocated = allocatedBytes(w.file("proc/vmstat"))
	}
	bytes, inodes := w.readDisk(w.dir)
	tasks, forks := w.table.read()
	elapsed := time.Since(w.readAt)
	w.readAt = began
	if w.active == 0 {
		// No process has lived since the last reading, so only the present counts.
		w.bytes.last = bytes
		w.inodes.last = inodes
		w.tasks.last = tasks
		elapsed = 0
		forks = 0
	}
	if w.bytes.update(bytes, w.mostWritten(elapsed)) {
		w.alarms[Disk]++
	}
	// The next interval begins before this reading of the disk. What was written since may be missing in its level.
	if allocated > 0 {
		w.allocated = allocated
		w.allocatedAt = began
	}
	if within(elapsed, usualInodes) >= w.inodes.last.free {
		w.doubts.inodes++
	}
	if w.inodes.update(inodes, within(elapsed, slowInodes)) {
		w.alarms[Inodes]++
	}
	if w.tasks.update(tasks, forks) {
		w.alarms[Processes]++
	}
}

// readMemory notes whether the memory is nearly full. The caller holds the lock.
func (w *Watch) readMemory() {
	if time.Since(w.memoryReadAt) < memoryPause {
		return
	}
	w.memoryReadAt = time.Now()
	var group level
	group.free, group.size = w.view.FreeMemory()
	memory := gauge{margin: marginMemory}
	availableKB, found := hostlimit.Number(w.file("proc/meminfo"), "MemAvailable:")
	if memory.low(group) || found && availableKB<<10 < marginMemory {
		w.doubts.memory++
	}
}

// mostWritten returns the most bytes that can have been written since the last reading.
func (w *Watch) mostWritten(elapsed time.Duration) int64 {
	most := within(elapsed, fastestBytes)
	if most < w.bytes.last.free {
		return most // on a large disk, this saves reading a long file each time
	}
	// What a program writes goes into new pages first, whichever program it is.
	now := allocatedBytes(w.file("proc/vmstat"))
	if w.allocated == 0 || now == 0 {
		return within(elapsed, usualBytes)
	}
	return min(most, now-w.allocated)
}

// mayHaveFilled reports whether the last count of allocated pages is so old that the disk can have filled since.
func (w *Watch) mayHaveFilled() bool {
	return within(min(time.Since(w.allocatedAt), time.Hour), fastestBytes) >= w.bytes.last.free
}

// allocatedBytes returns the size of all pages that the kernel has allocated since its start, or 0 if it does not say.
func allocatedBytes(vmstat string) (sum int64) {
	text, _ := os.ReadFile(vmstat)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "pgalloc_") {
			sum += number(line[strings.IndexByte(line, ' ')+1:])
		}
	}
	return sum * int64(os.Getpagesize())
}

// count reads the gauges and the counters. The caller holds the lock.
func (w *Watch) count() counts {
	w.readGauges()
	kills, _ := hostlimit.Number(w.killFile, "oom_kill")
	var forks int64
	for _, file := range w.forkFiles {
		n, _ := hostlimit.Number(file, "max")
		forks += n
	}
	// A file that cannot be read just now must not make a later value look like growth.
	w.kills = max(w.kills, kills)
	w.failedForks = max(w.failedForks, forks)
	return w.lastCounts()
}

// lastCounts returns the counts without a new reading. The caller holds the lock.
func (w *Watch) lastCounts() counts {
	all := w.alarms
	all[Memory] += w.kills
	all[Processes] += w.failedForks
	return all
}

// probeWrite writes a small file, and raises an alarm if there is no room. That shows a limit which no gauge sees,
// such as a quota of btrfs or of a file server. The caller holds the lock.
func (w *Watch) probeWrite() {
	name := filepath.Join(w.dir, "probe")
	err := os.WriteFile(name, make([]byte, 64<<10), 0o600)
	_ = os.Remove(name) // it may not exist
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return
	}
	if !w.inodes.low(w.inodes.last) {
		w.alarms[Disk]++
	}
}

// hit returns the error for a sandbox that a shortage has hit. The caller holds the lock.
func (w *Watch) hit(r Resource) error {
	w.last = errorOf(r, filepath.Dir(w.dir))
	return w.last
}

// Last returns the last shortage that has hit a sandbox, or nil.
func (w *Watch) Last() error {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// errorOf says what has run out, and what the user can change.
func errorOf(r Resource, dir string) error {
	var text string
	switch r {
	case Memory:
		text = "this machine had no memory left for a sandbox. Give the job more memory, or set sandbox.memory_mb below what is free"
	case Processes:
		text = "this machine had no processes left for a sandbox. Raise the container's limit (--pids-limit) or `ulimit -u`, or set sandbox.processes below what is free"
	case Disk:
		text = fmt.Sprintf("the disk or the quota of %s was full. Free some of it, name another folder in sandbox.dir, or set sandbox.disk_mb below what is free", dir)
	default:
		text = fmt.Sprintf("the disk or the quota of %s had no inodes left. Delete some files, or name another folder in sandbox.dir", dir)
	}
	return blame.Shortage(errors.New(text))
}

// Named returns a shortage if an error of focus's own work in dir ends a line with the system's words for one, and else nil.
// An error that has passed through another process has only its text.
func Named(err error, dir string) error {
	if r := resourceIn(err); r != 0 {
		return errorOf(r, dir)
	}
	return nil
}

func resourceIn(err error) Resource {
	for line := range strings.Lines(strings.ToLower(err.Error())) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasSuffix(line, "no space left on device"), strings.HasSuffix(line, "disk quota exceeded"):
			// The kernel says the same if the number of user namespaces is used up.
			if !strings.Contains(line, "namespace") {
				return Disk
			}
		case strings.HasSuffix(line, "cannot allocate memory"):
			return Memory
		case strings.HasSuffix(line, "resource temporarily unavailable"):
			return Processes
		}
	}
	return 0
}
