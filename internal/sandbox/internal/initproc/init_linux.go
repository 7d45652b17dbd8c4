package initproc

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"syscall"

	"focus/internal/sandbox/internal/wire"
)

func init() {
	if len(os.Args) != 2 || os.Args[1] != Argument && os.Args[1] != LandlockArgument {
		return
	}
	onHost := os.Args[1] == LandlockArgument
	// Anywhere else, ending "all other processes" would end the user's processes.
	if !onHost && os.Getpid() != 1 {
		_, _ = fmt.Fprintln(os.Stderr, "focus must be process 1 of a PID namespace of its own, as in a container without --init")
		os.Exit(2)
	}
	s := &sockets{files: map[int]*os.File{}}
	ip := &initProcess{forks: make(chan func()), started: make(chan struct{}, 1), processes: map[int]*process{}, sockets: s}
	if onHost {
		ip.serveUnderLandlock()
		os.Exit(0)
	}
	runtime.GOMAXPROCS(1)
	ip.members = namespaceMembers{}
	wire.Serve(map[string]wire.Handler{
		OpSetUp:   wire.Handle(ip.setUp),
		OpStart:   wire.Handle(ip.start),
		OpWrite:   wire.Handle(ip.write),
		OpRead:    wire.Handle(ip.read),
		OpWait:    wire.Handle(ip.wait),
		OpUsed:    wire.Handle(ip.used),
		OpEnd:     wire.Handle(ip.end),
		OpBusy:    wire.Handle(ip.busy),
		OpLive:    wire.Handle(ip.live),
		OpKill:    wire.Handle(ip.killAll),
		OpPut:     wire.Handle(put),
		OpPutMany: wire.Handle(putMany),
		OpGet:     wire.Handle(get),
		OpRemove:  wire.Handle(remove),
		OpList:    wire.Handle(list),
		OpMove:    wire.Handle(move),
		OpListen:  wire.Handle(s.listen),
		OpAccept:  wire.Handle(s.accept),
		OpConnect: wire.Handle(s.connect),
		OpReceive: wire.Handle(s.receive),
		OpSend:    wire.Handle(s.send),
		OpAwait:   wire.Handle(s.await),
		OpHangUp:  wire.Handle(s.hangUp),
	})
	os.Exit(0)
}

type none = struct{}

// initProcess is the state of this process. Its goroutines end with the process.
type initProcess struct {
	Setup
	// forks runs functions on the thread whose children have the rights of the model.
	forks chan func()
	// started wakes the reaper after the start of a command.
	started chan struct{}
	// cores has the numbers of the cores that this process may use.
	cores   []int
	sockets *sockets
	members members
	// broker is nil except under Landlock.
	broker *broker

	mu sync.Mutex
	// processes has the commands that nobody has waited for, by their process ids.
	processes map[int]*process
	// waiting is the shell that waits for the next command, or nil.
	waiting *shell
	// oomKills is the last count of the processes that the cgroup has killed.
	oomKills uint64
}

// setUp isolates the sandbox. No command starts before it has returned.
func (ip *initProcess) setUp(s Setup, _ []byte) (defaults Defaults, _ []byte, err error) {
	if s.Root != "" {
		err = enterRoot(s.Root)
	} else {
		defaults, err = prepareContainer()
	}
	if err != nil {
		return defaults, nil, err
	}
	dropInheritance()
	// Commands can take all processes that their limit allows. The sandbox would end if this one then needed a thread.
	ReserveThreads(6)
	if err := errors.Join(protectSelf(), setRlimits(s)); err != nil {
		return defaults, nil, err
	}
	return defaults, nil, ip.begin(s, func() error {
		if s.Root == "" {
			return nil // the container's runtime has chosen the rights
		}
		return confineThread(s.Filter)
	})
}

// dropInheritance keeps from commands what this process has got from focus.
func dropInheritance() {
	// Commands must inherit no file of the host: neither the counter of the cgroup, nor one that focus has inherited.
	for _, fd := range numberedEntries("/proc/self/fd") {
		syscall.CloseOnExec(int(number([]byte(fd))))
	}
	// The modes of new files must not depend on the shell that started focus.
	syscall.Umask(0o022)
}

// begin gets ready for commands. confine runs on the thread that starts them.
func (ip *initProcess) begin(s Setup, confine func() error) error {
	ip.Setup = s
	ip.cores = allowedCores()
	ready := make(chan error)
	go ip.serveForks(confine, ready)
	go ip.reap()
	return <-ready
}

// serveForks confines one thread, sends the result of that to ready, and then starts all commands from that thread.
func (ip *initProcess) serveForks(confine func() error, ready chan<- error) {
	// The capability bounding set and a seccomp filter belong to a thread, and its children inherit them.
	// The other threads keep their rights.
	runtime.LockOSThread()
	ready <- confine()
	for fork := range ip.forks {
		fork()
	}
}

// reap waits for all processes, also those whose parent has ended. While any lives, it has the limits watched.
func (ip *initProcess) reap() {
	for range ip.started {
		stop := make(chan struct{})
		go ip.watch(stop)
		for {
			var status syscall.WaitStatus
			var usage syscall.Rusage
			pid, err := syscall.Wait4(-1, &status, syscall.WALL, &usage)
			if err == syscall.ECHILD {
				break
			}
			ip.recordExit(pid, status, usage)
		}
		close(stop)
	}
}

// recordExit completes the result of a command. It ignores other processes.
func (ip *initProcess) recordExit(pid int, status syscall.WaitStatus, usage syscall.Rusage) {
	ip.mu.Lock()
	defer ip.mu.Unlock()
	if s := ip.waiting; s != nil && s.pid == pid {
		s.ended = true
		ip.endWaiting()
	}
	p := ip.processes[pid]
	if p == nil {
		return
	}
	if p.shell != nil {
		p.shell.ended = true
	}
	if !p.running() {
		return
	}
	// A command can take too much memory and end between two looks of watch. It must get the same result as a
	// slower one, so the cgroup's counter, or else the peak, is checked here too.
	peakTooHigh := !ip.Cgroup && uint64(usage.Maxrss)<<10 > ip.Memory
	// The peak memory of a shell that has stayed can stem from an earlier command.
	ownPeak := p.shell == nil || !p.shell.stayed
	if ip.killedForMemory() || peakTooHigh && ownPeak {
		ip.endAll(LimitMemory)
	}
	p.end(status, usage)
}

// prepareContainer makes the folders that focus needs in a container that another program has made.
func prepareContainer() (Defaults, error) {
	const state = "/.focus"
	if err := errors.Join(os.MkdirAll("/app", 0o755), os.MkdirAll(state, 0o755), os.Chmod(state, 0o777|os.ModeSticky)); err != nil {
		return Defaults{}, fmt.Errorf("%w. The container must start as root, with files that can be written", err)
	}
	dir, err := os.Getwd()
	return Defaults{Env: os.Environ(), Dir: dir}, err
}
