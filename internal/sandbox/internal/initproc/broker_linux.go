package initproc

import (
	"bytes"
	"errors"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// The requests to a listener, from linux/seccomp.h.
const (
	notifyReceive  = 0xc0502100
	notifySend     = 0xc0182101
	notifyIsValid  = 0x40082102
	notifyAddFD    = 0x40182103
	notifySetFlags = 0x40082104
)

// Results of a handler that are no errors of the call.
var (
	// errProceed lets the kernel make the call. Another thread can change what its arguments point to after the broker
	// has read that. So this is only for calls that Landlock confines, and those that are judged by their numbers alone.
	errProceed = errors.New("the kernel makes the call")
	// errLater says that another goroutine will answer.
	errLater = errors.New("the answer comes later")
)

// broker answers the system calls that the seccomp filter of a sandbox without namespaces sends to it. It keeps what
// Landlock does not confine within the sandbox: signals, priorities, sockets, and the modes and times of files.
type broker struct {
	view
	mark              mark
	ruleset, listener int
	// numbers has the system calls by name, and names has them by number.
	numbers map[string]int
	names   map[int32]string
	// answered counts the calls, so that the clock can tell a wait for the broker from a sleep.
	answered     atomic.Uint64
	firstRefusal atomic.Pointer[string]
}

// call is struct seccomp_notif.
type call struct {
	id uint64
	// thread is the id of the caller.
	thread int32
	_      uint32
	number int32
	_      [12]byte
	args   [6]uint64
}

// int returns an argument as the kernel reads one of the type int: without its upper half.
func (c *call) int(index int) int { return int(int32(c.args[index])) }

// proc returns a path in the caller's folder of /proc.
func (c *call) proc(name string) string { return "/proc/" + strconv.Itoa(int(c.thread)) + "/" + name }

// field returns the value of a line "key:\tvalue" in a file of the caller's folder of /proc.
func (c *call) field(file, key string) string {
	text, _ := os.ReadFile(c.proc(file)) // the caller may have ended
	_, value, _ := bytes.Cut(text, []byte("\n"+key+":\t"))
	value, _, _ = bytes.Cut(value, []byte("\n"))
	return string(value)
}

func newBroker(l *Landlock, v view, ruleset int) *broker {
	b := &broker{view: v, mark: mark(l.Mark), ruleset: ruleset, numbers: l.Calls, names: map[int32]string{}}
	for name, number := range l.Calls {
		b.names[int32(number)] = name
	}
	return b
}

func (b *broker) ioctl(request uintptr, argument unsafe.Pointer) (int, error) {
	for {
		result, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(b.listener), request, uintptr(argument))
		if errno == 0 {
			return int(result), nil
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}

// serve answers calls until this process ends.
func (b *broker) serve() {
	// From Linux 6.6 on, the caller and the broker can hand one CPU to each other.
	const syncWakeUp = 1
	_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, uintptr(b.listener), notifySetFlags, syncWakeUp)
	for {
		c := new(call)
		if _, err := b.ioctl(notifyReceive, unsafe.Pointer(c)); err != nil {
			continue // the caller has been killed
		}
		result, err := b.judge(c)
		b.answer(c, result, err)
	}
}

func (b *broker) judge(c *call) (int, error) {
	name := b.names[c.number]
	if rule, found := fileCalls[name]; found {
		return b.fileCall(c, rule)
	}
	switch name {
	case "kill":
		return 0, b.kill(c.int(0))
	case "tkill", "tgkill", "rt_sigqueueinfo", "rt_tgsigqueueinfo", "sched_setaffinity", "sched_setattr", "sched_setparam", "sched_setscheduler":
		return 0, b.onlyMember(c.int(0))
	case "prlimit64":
		if c.int(1) == MarkResource && c.args[2] != 0 {
			return 0, syscall.EPERM
		}
		return 0, b.onlyMember(c.int(0))
	case "setpriority":
		if c.int(0) != syscall.PRIO_PROCESS {
			return 0, b.refuse(name, syscall.EPERM)
		}
		return 0, b.onlyMember(c.int(1))
	case "setpgid":
		// From the group of this process, a command could signal it with kill(0).
		if c.int(1) == os.Getpid() {
			return 0, syscall.EPERM
		}
		return 0, errProceed
	case "setxattr", "lsetxattr", "fsetxattr":
		// cp and mv try to copy access lists, and do without them.
		if attribute, _ := b.text(c, c.args[1]); !strings.HasPrefix(attribute, "user.") {
			return 0, syscall.EOPNOTSUPP
		}
		return 0, b.refuse(name, syscall.EOPNOTSUPP)
	case "socket":
		return b.socket(c)
	case "bind":
		return 0, b.bind(c)
	case "connect":
		return 0, b.connect(c)
	}
	return 0, b.refuse(name, syscall.ENOSYS)
}

func (b *broker) answer(c *call, result int, err error) {
	const proceed = 1
	response := struct {
		id     uint64
		result int64
		errno  int32
		flags  uint32
	}{id: c.id}
	switch err {
	case nil:
		response.result = int64(result)
	case errLater:
		return
	case errProceed:
		response.flags = proceed
	default:
		errno := syscall.EPERM
		errors.As(err, &errno)
		response.errno = -int32(errno)
	}
	b.answered.Add(1)
	_, _ = b.ioctl(notifySend, unsafe.Pointer(&response)) // the caller may have been killed
}

// refuse notes that a command has asked for something that it would get with namespaces, and returns err.
func (b *broker) refuse(what string, err error) error {
	const maxLength = 200
	what = what[:min(len(what), maxLength)]
	b.firstRefusal.CompareAndSwap(nil, &what)
	return err
}

// takeUmask gives this process the umask of the caller, for a file that the broker makes in its place.
func (c *call) takeUmask() (restore func()) {
	mask, err := strconv.ParseInt(c.field("status", "Umask"), 8, 32)
	if err != nil {
		return func() {} // the caller has ended
	}
	// A command that starts meanwhile must not inherit it.
	syscall.ForkLock.RLock()
	ours := syscall.Umask(int(mask))
	return func() {
		syscall.Umask(ours)
		syscall.ForkLock.RUnlock()
	}
}

// onlyMember lets a call go on if it is about the caller (the id 0) or another process of the sandbox.
func (b *broker) onlyMember(pid int) error {
	if pid == 0 || b.mark.isMember(pid) {
		return errProceed
	}
	// In a PID namespace, other processes do not exist either.
	return syscall.ESRCH
}

// kill judges the target of kill(2).
func (b *broker) kill(target int) error {
	switch {
	case target == os.Getpid():
		return nil // a signal to process 1 of a namespace succeeds too, and does nothing
	case target >= 0:
		return b.onlyMember(target)
	case target == -1 || -target == os.Getpid():
		return syscall.ESRCH
	}
	for _, pid := range b.mark.list() {
		if group, _ := syscall.Getpgid(atoi(pid)); group == -target {
			return errProceed
		}
	}
	return syscall.ESRCH
}

// isWaiting reports whether the caller still waits for the answer.
func (b *broker) isWaiting(c *call) bool {
	_, err := b.ioctl(notifyIsValid, unsafe.Pointer(&c.id))
	return err == nil
}

// transfer copies between data and the memory of the caller, by process_vm_readv or process_vm_writev.
func (b *broker) transfer(direction string, c *call, address uint64, data []byte) error {
	if len(data) == 0 {
		return nil
	}
	local := syscall.Iovec{Base: &data[0]}
	local.SetLen(len(data))
	remote := [2]uint64{address, uint64(len(data))}
	n, _, errno := syscall.Syscall6(uintptr(b.numbers[direction]), uintptr(c.thread), uintptr(unsafe.Pointer(&local)), 1, uintptr(unsafe.Pointer(&remote)), 1, 0)
	if errno != 0 {
		return errno
	}
	if int(n) < len(data) {
		return syscall.EFAULT
	}
	return nil
}

func (b *broker) read(c *call, address uint64, into []byte) error {
	return b.transfer("process_vm_readv", c, address, into)
}

func (b *broker) write(c *call, address uint64, data []byte) error {
	// After a signal, the caller may use that memory for something else.
	if !b.isWaiting(c) {
		return syscall.EINTR
	}
	return b.transfer("process_vm_writev", c, address, data)
}

// text reads a string of C.
func (b *broker) text(c *call, address uint64) (string, error) {
	// No read crosses the end of a page, because the next one need not exist.
	const step = 512
	var text []byte
	for len(text) < syscall.PathMax {
		part := make([]byte, step-address%step)
		if err := b.read(c, address, part); err != nil {
			return "", err
		}
		part, _, ended := bytes.Cut(part, []byte{0})
		text = append(text, part...)
		if ended {
			return string(text), nil
		}
		address += uint64(len(part))
	}
	return "", syscall.ENAMETOOLONG
}

// anyFD lets the kernel choose the number of a file descriptor.
const anyFD = -1

// give puts a copy of an open file into the caller, under the number as, and returns that number.
// Of the flags, only O_CLOEXEC counts.
func (b *broker) give(c *call, fd, as, flags int) (int, error) {
	const setFD = 1
	request := struct {
		id                           uint64
		flags, source, as, fileFlags uint32
	}{id: c.id, source: uint32(fd), fileFlags: uint32(flags & syscall.O_CLOEXEC)}
	if as != anyFD {
		request.flags = setFD
		request.as = uint32(as)
	}
	return b.ioctl(notifyAddFD, unsafe.Pointer(&request))
}

// answers returns the number of answers so far. b can be nil.
func (b *broker) answers() uint64 {
	if b == nil {
		return 0
	}
	return b.answered.Load()
}

// wasAwaited reports whether a command has waited for the broker since it had given this many answers. Such a
// command looks asleep, but on a busy machine it waits for a CPU. b can be nil.
func (b *broker) wasAwaited(answers uint64) bool {
	if b == nil {
		return false
	}
	const unread, unanswered = 0x1, 0x4
	poll := struct {
		fd              int32
		wanted, present int16
	}{fd: int32(b.listener), wanted: unread | unanswered}
	var now syscall.Timespec
	_, _, _ = syscall.Syscall6(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&now)), 0, 0, 0) // at an error, none is present
	return poll.present&poll.wanted != 0 || b.answered.Load() != answers
}
