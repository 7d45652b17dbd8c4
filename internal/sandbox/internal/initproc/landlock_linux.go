package initproc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"focus/internal/sandbox/internal/wire"
)

// System calls that have the same number on all architectures, and constants that package syscall lacks.
const (
	sysOpenat2       = 437
	sysFaccessat2    = 439
	sysCreateRuleset = 444
	sysAddRule       = 445
	sysRestrictSelf  = 446

	oPath               = 0x200000
	prSetChildSubreaper = 36
	prSetNoNewPrivs     = 38
	rlimitProcesses     = 6
)

// The rights of Landlock for files, from linux/landlock.h.
const (
	mayExecute   = 1 << 0
	mayWrite     = 1 << 1
	mayRead      = 1 << 2
	mayList      = 1 << 3
	mayMakeChar  = 1 << 6
	mayMakeBlock = 1 << 11
	mayTruncate  = 1 << 14
	mayIoctl     = 1 << 15
	// fileRights are the rights that a Landlock rule for a single file can have.
	fileRights = mayExecute | mayWrite | mayRead | mayTruncate | mayIoctl
)

// devices can be read and written.
var devices = []string{"/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom"}

// serveUnderLandlock answers the calls that a sandbox without namespaces has. When its input ends, as after a kill
// of the job, it ends all processes of the sandbox.
func (ip *initProcess) serveUnderLandlock() {
	wire.Serve(map[string]wire.Handler{
		OpSetUp:   wire.Handle(ip.setUpLandlock),
		OpStart:   wire.Handle(ip.start),
		OpWrite:   wire.Handle(ip.write),
		OpRead:    wire.Handle(ip.read),
		OpWait:    wire.Handle(ip.wait),
		OpUsed:    wire.Handle(ip.used),
		OpEnd:     wire.Handle(ip.end),
		OpLive:    wire.Handle(ip.live),
		OpKill:    wire.Handle(ip.killAll),
		OpPut:     wire.Handle(ip.putInFolder),
		OpGet:     wire.Handle(ip.getInFolder),
		OpRefusal: wire.Handle(ip.refusal),
	})
	if hasChildren() {
		_, _, _ = ip.killAll(none{}, nil) // a process that does not end has got SIGKILL
	}
	// The lock is kept, so that a call that is still on its way starts no command.
	ip.mu.Lock()
	if hasChildren() {
		ip.members.kill()
	}
}

// setUpLandlock isolates the sandbox. No command starts before it has returned.
func (ip *initProcess) setUpLandlock(s Setup, _ []byte) (Defaults, []byte, error) {
	l := s.Landlock
	dropInheritance()
	// Commands can take all threads that a limit allows.
	ReserveThreads(10)
	view, err := makeView(l)
	if err != nil {
		return Defaults{}, nil, err
	}
	ruleset, err := makeRuleset(l)
	if err != nil {
		return Defaults{}, nil, err
	}
	err = errors.Join(
		prctl(prSetChildSubreaper, 1),
		// Commands have the user of this process. Without this they could open its stream to focus in /proc.
		prctl(syscall.PR_SET_DUMPABLE, 0),
		setRlimits(s),
		limitProcesses(s),
	)
	if err != nil {
		return Defaults{}, nil, err
	}
	if err := syscall.Setrlimit(MarkResource, &syscall.Rlimit{Cur: l.Mark, Max: l.Mark}); err != nil {
		return Defaults{}, nil, fmt.Errorf("mark the processes, which needs `ulimit -x unlimited`: %w", err)
	}
	ip.members = mark(l.Mark)
	ip.broker = newBroker(l, view, ruleset)
	err = ip.begin(s, func() (err error) {
		if err := restrictThread(ruleset); err != nil {
			return err
		}
		ip.broker.listener, err = listenToFilter(l.Calls["seccomp"], s.Filter)
		return err
	})
	if err != nil {
		return Defaults{}, nil, err
	}
	go ip.broker.serve()
	return Defaults{Dir: "/app", Env: []string{"TMPDIR=" + l.Temp}}, nil, nil
}

func prctl(option, value uintptr) error {
	_, _, errno := syscall.RawSyscall6(syscall.SYS_PRCTL, option, value, 0, 0, 0, 0)
	return syscallError("prctl", errno)
}

// limitProcesses sets RLIMIT_NPROC, which counts all threads of a user.
func limitProcesses(s Setup) error {
	// The threads of this process count too, and it has more of them than with namespaces.
	const furtherThreads = 8
	wanted := s.Processes + furtherThreads
	if !s.Landlock.OwnUser {
		// The threads of the trainer count too, so watch enforces the limit. This one only bounds a fork bomb between
		// two looks. It is far above all threads of the machine, so that it fails no honest program.
		text, err := os.ReadFile("/proc/loadavg")
		if err != nil {
			return err
		}
		_, onMachine, _ := strings.Cut(string(text), "/")
		onMachine, _, _ = strings.Cut(onMachine, " ")
		wanted = uint64(atoi(onMachine)) + max(8*s.Processes, 4096)
	}
	var current syscall.Rlimit
	if err := syscall.Getrlimit(rlimitProcesses, &current); err != nil {
		return err
	}
	wanted = min(wanted, current.Max)
	return syscall.Setrlimit(rlimitProcesses, &syscall.Rlimit{Cur: wanted, Max: wanted})
}

// makeRuleset returns the file descriptor of the rules for Landlock.
func makeRuleset(l *Landlock) (int, error) {
	// The filter and the broker keep each promise on ABI 1. What later ones add is a second wall.
	var handled struct{ files, network, scopes uint64 }
	rightsOfABI := [...]int{1: 13, 2: 14, 3: 15, 4: 15, 5: 16}
	handled.files = 1<<rightsOfABI[min(l.ABI, 5)] - 1
	if l.ABI >= 4 {
		handled.network = 0b11 // bind and connect with TCP
	}
	if l.ABI >= 6 {
		handled.scopes = 0b11 // abstract sockets and signals
	}
	fd, _, errno := syscall.RawSyscall(sysCreateRuleset, uintptr(unsafe.Pointer(&handled)), unsafe.Sizeof(handled), 0)
	if errno != 0 {
		return 0, syscallError("landlock_create_ruleset", errno)
	}
	for _, rule := range []struct {
		paths  []string
		rights uint64
	}{
		{l.Readable, mayExecute | mayRead | mayList},
		{l.Listable, mayList},
		{devices, mayRead | mayWrite | mayTruncate},
		{[]string{l.Dir}, ^uint64(mayMakeChar | mayMakeBlock | mayIoctl)},
	} {
		for _, name := range rule.paths {
			if err := allow(fd, name, rule.rights&handled.files); err != nil {
				return 0, fmt.Errorf("let the sandbox use %s: %w", name, err)
			}
		}
	}
	return int(fd), nil
}

// allow adds a rule for a path and all below it.
func allow(ruleset uintptr, name string, rights uint64) error {
	fd, err := syscall.Open(name, oPath|syscall.O_CLOEXEC, 0)
	if err == syscall.ENOENT {
		return nil // it has been removed since the job began
	}
	if err != nil {
		return err
	}
	defer closeFD(fd)
	var st syscall.Stat_t
	if err := syscall.Fstat(fd, &st); err != nil {
		return err
	}
	if st.Mode&syscall.S_IFMT != syscall.S_IFDIR {
		rights &= fileRights
	}
	const pathBeneath = 1
	rule := struct {
		rights uint64
		fd     int32
	}{rights, int32(fd)}
	_, _, errno := syscall.RawSyscall6(sysAddRule, ruleset, pathBeneath, uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
	return syscallError("landlock_add_rule", errno)
}

func closeFD(fd int) { _ = syscall.Close(fd) } // nothing was written to it

// restrictThread puts the calling thread and all that it starts under Landlock.
func restrictThread(ruleset int) error {
	const version3 = 0x20080522
	header := [2]uint32{version3, 0}
	var sets [2]struct{ effective, permitted, inheritable uint32 }
	if _, _, errno := syscall.RawSyscall(syscall.SYS_CAPGET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets)), 0); errno != 0 {
		return syscallError("capget", errno)
	}
	// Only CAP_DAC_OVERRIDE stays, with which a Python in /root can be reached. Landlock holds against it.
	const dacOverride = 1 << 1
	sets[0].effective &= dacOverride
	sets[0].permitted &= dacOverride
	sets[0].inheritable &= dacOverride
	clear(sets[1:])
	if _, _, errno := syscall.RawSyscall(syscall.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets)), 0); errno != 0 {
		return syscallError("capset", errno)
	}
	// With this, no program gets a capability back, also if the user is root.
	if err := prctl(prSetNoNewPrivs, 1); err != nil {
		return err
	}
	_, _, errno := syscall.RawSyscall(sysRestrictSelf, uintptr(ruleset), 0, 0)
	return syscallError("landlock_restrict_self", errno)
}

// underLandlock runs f on a new thread that can change no file outside the folder of the sandbox.
func underLandlock(ruleset int, f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked, so the thread ends
		err := restrictThread(ruleset)
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// listenToFilter installs a seccomp filter on the calling thread, and returns the file on which its calls arrive.
func listenToFilter(sysSeccomp int, filter []byte) (int, error) {
	const setModeFilter, newListener, waitKillable = 1, 1 << 3, 1 << 5
	program := syscall.SockFprog{Len: uint16(len(filter) / syscall.SizeofSockFilter), Filter: (*syscall.SockFilter)(unsafe.Pointer(unsafe.SliceData(filter)))}
	// With waitKillable, a signal does not interrupt a call on which the broker works. It needs Linux 5.19.
	fd, _, errno := syscall.RawSyscall(uintptr(sysSeccomp), setModeFilter, newListener|waitKillable, uintptr(unsafe.Pointer(&program)))
	if errno == syscall.EINVAL {
		fd, _, errno = syscall.RawSyscall(uintptr(sysSeccomp), setModeFilter, newListener, uintptr(unsafe.Pointer(&program)))
	}
	return int(fd), syscallError("install a seccomp filter with a listener", errno)
}

// putInFolder is put for a plain file. No link that a command has left leads it out of the folder.
func (ip *initProcess) putInFolder(f File, content []byte) (none, []byte, error) {
	root := ip.broker.root
	name := "." + f.Path
	mode := fs.FileMode(f.Mode)
	if !mode.IsRegular() {
		return none{}, nil, errors.New("under Landlock, only plain files can be put")
	}
	flags := os.O_APPEND | syscall.O_NONBLOCK
	if !f.Append {
		flags = os.O_CREATE | os.O_EXCL
		if err := errors.Join(root.MkdirAll(path.Dir(name), 0o755), root.RemoveAll(name)); err != nil {
			return none{}, nil, err
		}
	}
	file, err := root.OpenFile(name, os.O_WRONLY|flags, mode.Perm())
	if err != nil {
		return none{}, nil, err
	}
	_, err = file.Write(content)
	return none{}, nil, errors.Join(err, file.Close())
}

func (ip *initProcess) getInFolder(f File, _ []byte) (none, []byte, error) {
	f.Path = "." + f.Path
	return getWith(ip.broker.root.OpenFile, f)
}

func (ip *initProcess) refusal(none, []byte) (string, []byte, error) {
	if first := ip.broker.firstRefusal.Load(); first != nil {
		return *first, nil, nil
	}
	return "", nil, nil
}
