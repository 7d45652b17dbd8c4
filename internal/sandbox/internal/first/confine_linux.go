package first

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"unsafe"
)

// enter makes a folder the root, and lets go of the host's.
func enter(root string) error {
	const hidden = syscall.MS_NOSUID | syscall.MS_NODEV | syscall.MS_NOEXEC
	for _, step := range []struct {
		what string
		do   func() error
	}{
		// The mounts came from another user namespace and are locked. A copy of them can be the root.
		{"bind the root", func() error { return syscall.Mount(root, root, "", syscall.MS_BIND|syscall.MS_REC, "") }},
		{"go to the root", func() error { return syscall.Chdir(root) }},
		{"mount /proc", func() error { return syscall.Mount("proc", "proc", "proc", hidden, "") }},
		{"bind /proc/sys", func() error { return syscall.Mount("proc/sys", "proc/sys", "", syscall.MS_BIND, "") }},
		{"protect /proc/sys", func() error {
			return syscall.Mount("", "proc/sys", "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY|hidden, "")
		}},
		{"mount /dev/pts", func() error {
			return syscall.Mount("devpts", "dev/pts", "devpts", syscall.MS_NOSUID|syscall.MS_NOEXEC, "newinstance,ptmxmode=0666,max=32")
		}},
		{"change the root", func() error { return syscall.PivotRoot(".", ".") }},
		{"unmount the host", func() error { return syscall.Unmount(".", syscall.MNT_DETACH) }},
		{"go to the new root", func() error { return syscall.Chdir("/") }},
		{"name the host", func() error { return syscall.Sethostname([]byte("sandbox")) }},
		{"start the loopback interface", loopback},
	} {
		if err := step.do(); err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
	}
	return nil
}

func loopback() error {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{name: [syscall.IFNAMSIZ]byte{'l', 'o'}, flags: syscall.IFF_UP}
	_, _, errno := syscall.RawSyscall(syscall.SYS_IOCTL, uintptr(socket), syscall.SIOCSIFFLAGS, uintptr(unsafe.Pointer(&request)))
	return errors.Join(failure("ioctl", errno), syscall.Close(socket))
}

func failure(call string, errno syscall.Errno) error {
	if errno == 0 {
		return nil
	}
	return os.NewSyscallError(call, errno)
}

// shield keeps the model from this process. The kernel gives process 1 no signal from its own namespace
// unless it has a handler, so all handlers of Go are removed but the one that its scheduler needs.
func shield() error {
	var byDefault [4]uint64
	for signal := syscall.Signal(1); signal <= 64; signal++ {
		if signal == syscall.SIGKILL || signal == syscall.SIGSTOP || signal == syscall.SIGURG {
			continue
		}
		if _, _, errno := syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(signal), uintptr(unsafe.Pointer(&byDefault)), 0, 8, 0, 0); errno != 0 {
			return failure("sigaction", errno)
		}
	}
	_, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, 0, 0)
	return failure("prctl", errno)
}

// limit sets the limits that each process inherits. It cannot raise those of the host. Memory has none:
// sanitizers and JavaScript engines map far more than they use.
func limit(s Setup) error {
	const processes = 6 // RLIMIT_NPROC
	limits := map[int]uint64{syscall.RLIMIT_CORE: 0, syscall.RLIMIT_FSIZE: s.FileSize}
	if s.Root != "" {
		limits[processes] = s.Processes // only a user namespace of its own counts them for one sandbox
	}
	for resource, most := range limits {
		var now syscall.Rlimit
		if err := syscall.Getrlimit(resource, &now); err != nil {
			return fmt.Errorf("read limit %d: %w", resource, err)
		}
		if err := syscall.Setrlimit(resource, &syscall.Rlimit{Cur: min(most, now.Max), Max: min(most, now.Max)}); err != nil {
			return fmt.Errorf("set limit %d: %w", resource, err)
		}
	}
	return nil
}

// allowed has a bit for each capability of the model: those that root needs to install packages and run
// servers. They are CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, SETGID, SETUID, SETPCAP, NET_BIND_SERVICE,
// SYS_CHROOT, AUDIT_WRITE and SETFCAP.
const allowed = 1<<0 | 1<<1 | 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<18 | 1<<29 | 1<<31

// confine limits the capabilities and system calls of all that this thread starts.
func confine(filter []byte) error {
	for capability := range uintptr(64) {
		if uint64(allowed)>>capability&1 == 1 {
			continue
		}
		if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_CAPBSET_DROP, capability, 0); errno != 0 && errno != syscall.EINVAL {
			return failure("drop a capability", errno)
		}
	}
	const modeFilter = 2
	program := syscall.SockFprog{Len: uint16(len(filter) / syscall.SizeofSockFilter), Filter: (*syscall.SockFilter)(unsafe.Pointer(unsafe.SliceData(filter)))}
	_, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_SECCOMP, modeFilter, uintptr(unsafe.Pointer(&program)))
	return failure("seccomp", errno)
}
