package shortage

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"focus/internal/host/hostlimit"
)

// reservedIDs is the number of process ids that the kernel gives out only once.
const reservedIDs = 300

// reachableLimit is the number of processes and threads that the sandboxes of a job are not expected to reach.
const reachableLimit = 30_000

// machinePIDs names the PID namespace of the machine. It is PROC_PID_INIT_INO of Linux.
const machinePIDs = "pid:[4026531836]"

// processTable reads how many processes and threads can start, by the limits whose failures no counter shows.
type processTable struct {
	proc string
	// machine and user are the limits of the kernel and of `ulimit -u`. After the id maxID, ids begin again.
	machine, user, maxID int64
	uid                  string
	// lastID is the id that was given out last. Each process and thread takes one.
	lastID int64
	// userTasks is the last count of the user's, and since is how many have started on the machine after it.
	userTasks, since int64
	counted          bool
	// sharesUser says that this is a container whose user ids are shared with other containers.
	sharesUser bool
}

func newProcessTable(root string) processTable {
	p := processTable{proc: filepath.Join(root, "proc"), machine: hostlimit.Unlimited, user: hostlimit.Unlimited, uid: strconv.Itoa(os.Getuid())}
	if n, found := hostlimit.Number(filepath.Join(p.proc, "sys/kernel/threads-max"), ""); found {
		p.machine = n
	}
	if n, found := hostlimit.Number(filepath.Join(p.proc, "sys/kernel/pid_max"), ""); found {
		p.maxID = n
		p.machine = min(p.machine, n-reservedIDs)
	}
	// The limit does not hold for the root of the machine, but it does for the root of a user namespace.
	ids, _ := os.ReadFile(filepath.Join(p.proc, "self/uid_map"))
	hasMachineUsers := strings.Join(strings.Fields(string(ids)), " ") == "0 0 4294967295"
	if p.uid != "0" || !hasMachineUsers {
		p.user, _ = ulimit(root, "processes")
	}
	pids, err := os.Readlink(filepath.Join(p.proc, "self/ns/pid"))
	p.sharesUser = hasMachineUsers && err == nil && pids != machinePIDs
	return p
}

// limited reports whether the limits are so low that the sandboxes of a job can reach them.
func (p *processTable) limited() bool { return min(p.machine, p.user) < reachableLimit }

// missesTasks reports whether `ulimit -u` can be reached unseen. It also counts the threads that user 1000 has in
// another container, which /proc does not list.
func (p *processTable) missesTasks() bool { return p.sharesUser && p.user < reachableLimit }

// read returns the level, and how many have started since the last call.
func (p *processTable) read() (l level, started int64) {
	text, _ := os.ReadFile(filepath.Join(p.proc, "loadavg")) // such as "0.41 1.01 2.63 1/141 9640"
	fields := strings.Fields(string(text))
	if len(fields) < 5 {
		return noLimit(), 0
	}
	_, all, _ := strings.Cut(fields[3], "/")
	tasks := number(all)
	id := number(fields[4])
	started = id - p.lastID
	if started < -p.maxID/2 {
		started += p.maxID
	}
	started = max(0, started) // the file of lxcfs has the highest id that lives
	p.lastID = id
	p.since += started
	machine := level{p.machine - tasks, p.machine}
	return machine.tighter(level{p.user - p.mostOfUser(tasks), p.user}), started
}

// mostOfUser returns a number that the tasks of the user do not exceed. To count them is dear, so it does that only
// when half of the room may be gone.
func (p *processTable) mostOfUser(onMachine int64) int64 {
	if onMachine < p.user/2 {
		return onMachine
	}
	if !p.counted || 2*p.since > p.user-p.userTasks || p.user-p.userTasks < 4*threadsOfAStart {
		p.userTasks = p.countUser()
		p.since = 0
		p.counted = true
	}
	return p.userTasks + p.since
}

// countUser counts the threads of the user's processes, and of all below them: those in a user namespace have
// other ids, and count for its owner.
func (p *processTable) countUser() (sum int64) {
	type process struct {
		parent  string
		own     bool
		threads int64
	}
	all := map[string]process{}
	entries, _ := os.ReadDir(p.proc)
	for _, e := range entries {
		if number(e.Name()) == 0 {
			continue
		}
		status, _ := os.ReadFile(filepath.Join(p.proc, e.Name(), "status")) // it may have ended
		field := func(name string) string {
			_, rest, _ := strings.Cut(string(status), "\n"+name+":\t")
			return rest[:max(0, strings.IndexAny(rest, "\t\n"))]
		}
		all[e.Name()] = process{field("PPid"), field("Uid") == p.uid, number(field("Threads"))}
	}
	for _, one := range all {
		above := one
		// An id can be given out again during the listing, so the parents can form a ring.
		for steps := 0; !above.own && above.parent != "" && steps < len(all); steps++ {
			above = all[above.parent]
		}
		if above.own {
			sum += one.threads
		}
	}
	return sum
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64) // 0 if it is none
	return n
}
