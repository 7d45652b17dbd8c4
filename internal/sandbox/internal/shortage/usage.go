package shortage

import (
	"os"
	"path/filepath"
	"strings"

	"focus/internal/host/hostlimit"
)

// Meter reads the [hostlimit.Usage].
type Meter struct {
	root  string
	view  hostlimit.View
	table processTable
}

// NewMeter returns a meter of this process. root is / except in tests.
func NewMeter(root string) *Meter {
	return &Meter{root: root, view: hostlimit.Look(root), table: newProcessTable(root)}
}

// FreeMemory returns the bytes that the job could still take. They are not known on a system without /proc.
// It is quick, and safe for concurrent use.
func (m *Meter) FreeMemory() (bytes int64, known bool) {
	availableKB, known := hostlimit.Number(filepath.Join(m.root, "proc/meminfo"), "MemAvailable:")
	inGroup, _ := m.view.FreeMemory()
	return min(availableKB<<10, inGroup), known
}

// Read returns the usage now. It can take seconds on a busy machine, and is for one goroutine.
func (m *Meter) Read() (u hostlimit.Usage, known bool) {
	u.Memory.Free, known = m.FreeMemory()
	if !known {
		return u, false
	}
	u.Cores = coresOf(m.view)
	proc := filepath.Join(m.root, "proc")

	onMachine, _ := m.table.read()
	_, inGroup := m.view.Processes()
	u.Processes.Free = min(onMachine.free, inGroup)

	open, _ := os.ReadDir(filepath.Join(proc, "self/fd")) // it fails only if no file can be opened
	mayOpen, _ := ulimit(m.root, "open files")
	u.Files = hostlimit.Amount{Used: int64(len(open)), Free: mayOpen - int64(len(open))}

	for i, p := range ownProcesses(proc) {
		u.Memory.Used += privateBytes(filepath.Join(proc, p.id))
		u.Processes.Used += p.threads
		if i > 0 && p.runnable {
			u.Runnable++
		}
	}
	return u, true
}

// process is a part of /proc/PID/stat.
type process struct {
	id       string
	threads  int64
	runnable bool
}

// ownProcesses returns this process, and then all below it.
func ownProcesses(proc string) (own []process) {
	self, _ := os.Readlink(filepath.Join(proc, "self")) // without it, none is found
	entries, _ := os.ReadDir(proc)
	children := map[string][]process{}
	for _, e := range entries {
		if number(e.Name()) == 0 {
			continue
		}
		stat, _ := os.ReadFile(filepath.Join(proc, e.Name(), "stat")) // it may have ended
		// The fields follow the name, which can have blanks and brackets: "7 (a b) R 1 …".
		text := string(stat)
		fields := strings.Fields(text[strings.LastIndexByte(text, ')')+1:])
		const state, parent, threads = 0, 1, 17
		if len(fields) <= threads {
			continue
		}
		p := process{id: e.Name(), threads: number(fields[threads]), runnable: fields[state] == "R"}
		if p.id == self {
			own = append(own, p)
		} else {
			children[fields[parent]] = append(children[fields[parent]], p)
		}
	}
	for i := 0; i < len(own); i++ {
		own = append(own, children[own[i].id]...)
	}
	return own
}

// privateBytes returns the resident memory of a process without the pages of files, which a thousand copies
// of one program share.
func privateBytes(dir string) int64 {
	statm, _ := os.ReadFile(filepath.Join(dir, "statm")) // it may have ended
	pages := strings.Fields(string(statm))
	const resident, shared = 1, 2
	if len(pages) <= shared {
		return 0
	}
	return (number(pages[resident]) - number(pages[shared])) * int64(os.Getpagesize())
}
