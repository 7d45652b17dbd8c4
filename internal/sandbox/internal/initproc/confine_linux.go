package initproc

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"unsafe"
)

const procFlags = syscall.MS_NOSUID | syscall.MS_NODEV | syscall.MS_NOEXEC

// enterRoot makes a folder the root, from which no path leads to the host's.
func enterRoot(root string) error {
	for _, step := range []struct {
		what string
		do   func() error
	}{
		// The mounts came from another user namespace and are locked. A copy of them can be the root.
		{"bind the root", func() error { return syscall.Mount(root, root, "", syscall.MS_BIND|syscall.MS_REC, "") }},
		{"go to the root", func() error { return syscall.Chdir(root) }},
		// A new /proc lists only this PID namespace. The kernel allows it only while the old one is still mounted.
		{"mount /proc", func() error { return syscall.Mount("proc", "proc", "proc", procFlags, "") }},
		{"allow ping", allowPing},
		{"protect /proc", protectProc},
		{"mount /sys", mountSys},
		// The sandbox has terminals of its own. They are few, because all sandboxes share the kernel's limit.
		{"mount /dev/pts", func() error {
			return syscall.Mount("devpts", "dev/pts", "devpts", syscall.MS_NOSUID|syscall.MS_NOEXEC, "newinstance,ptmxmode=0666,max=32")
		}},
		{"change the root", changeRoot},
		{"go to the new root", func() error { return syscall.Chdir("/") }},
		// The name of the machine would make the output of commands differ between machines.
		{"name the host", func() error { return syscall.Sethostname([]byte("sandbox")) }},
		// A new network namespace has only this interface, and it is down. Tasks run servers on it.
		{"start the loopback interface", startLoopback},
	} {
		if err := step.do(); err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
	}
	return nil
}

// protectProc keeps root in the sandbox from the settings of the kernel. Only a mount can be made read-only. The paths
// come from readonlyPaths in Docker 28.
func protectProc() error {
	for _, path := range []string{"proc/sys", "proc/sysrq-trigger", "proc/irq", "proc/bus", "proc/fs"} {
		err := syscall.Mount(path, path, "", syscall.MS_BIND, "")
		if err == syscall.ENOENT {
			continue // not every kernel has all of them
		}
		if err == nil {
			err = syscall.Mount("", path, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY|procFlags, "")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// mountSys mounts /sys read-only, with the sandbox's own network, and hides what Docker 28 hides there.
func mountSys() error {
	if syscall.Mount("sysfs", "sys", "sysfs", syscall.MS_RDONLY|procFlags, "") != nil {
		// The kernel refuses it in a container that hides parts of its own /sys. The folder has the lists of cores.
		return nil
	}
	for _, path := range []string{"sys/firmware", "sys/devices/virtual/powercap"} {
		err := syscall.Mount("hidden", path, "tmpfs", syscall.MS_RDONLY|procFlags, "mode=555")
		if err != nil && err != syscall.ENOENT {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// changeRoot makes the working folder the root. chroot alone would not do: with the capability SYS_CHROOT, a
// command can leave its root, and go up to the host's.
func changeRoot() error {
	// This puts the old root on top of the new one, from where it is taken away.
	if syscall.PivotRoot(".", ".") == nil {
		return syscall.Unmount(".", syscall.MNT_DETACH)
	}
	// Docker's seccomp profile forbids pivot_root, also with SYS_ADMIN. So the new root is put on top of the old one,
	// as switch_root does. A path that goes up then ends in the new root, and no command may unmount that.
	if err := syscall.Mount(".", "/", "", syscall.MS_MOVE, ""); err != nil {
		return err
	}
	// The proof is to try it: after this chroot, the working folder is outside of the root, and nothing stops "..".
	var root, above syscall.Stat_t
	if err := errors.Join(syscall.Chroot("proc"), syscall.Stat(".", &root), syscall.Stat("..", &above)); err != nil {
		return err
	}
	if root.Dev != above.Dev || root.Ino != above.Ino {
		return errors.New("pivot_root is forbidden, and without it the host's files could be reached")
	}
	return syscall.Chroot(".")
}

// allowPing lets all users send ICMP echoes on the loopback interface, as Docker does. The setting belongs to the
// network namespace of the sandbox, and takes only groups that the sandbox has.
func allowPing() error {
	for _, groups := range []string{"0 65535", "0 0"} {
		if os.WriteFile("proc/sys/net/ipv4/ping_group_range", []byte(groups), 0) == nil {
			break
		}
	}
	return nil // root can ping without it
}

func startLoopback() error {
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
	return errors.Join(syscallError("ioctl", errno), syscall.Close(socket))
}

func syscallError(call string, errno syscall.Errno) error {
	if errno == 0 {
		return nil
	}
	return os.NewSyscallError(call, errno)
}

// protectSelf keeps the model from this process. The kernel gives process 1 no signal from its own namespace
// unless it has a handler, so all handlers of Go are removed but the one that its scheduler needs.
func protectSelf() error {
	var byDefault [4]uint64
	for signal := syscall.Signal(1); signal <= 64; signal++ {
		if signal == syscall.SIGKILL || signal == syscall.SIGSTOP || signal == syscall.SIGURG {
			continue
		}
		_, _, errno := syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(signal), uintptr(unsafe.Pointer(&byDefault)), 0, 8, 0, 0)
		if errno != 0 {
			return syscallError("sigaction", errno)
		}
	}
	// Commands can run as the same user as this process. Without this they could trace it, or open its
	// stream to focus in /proc/1/fd and forge results.
	_, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, 0, 0)
	return syscallError("prctl", errno)
}

// setRlimits sets the limits that each process inherits. It cannot raise the limits of the host. Memory has none:
// sanitizers and JavaScript engines map far more than they use.
func setRlimits(s Setup) error {
	const processes = 6 // RLIMIT_NPROC
	// A core dump would count against the disk of the sandbox.
	limits := map[int]uint64{syscall.RLIMIT_CORE: 0, syscall.RLIMIT_FSIZE: s.FileSize}
	if s.Root != "" {
		limits[processes] = s.Processes // only a user namespace of its own counts them for one sandbox
	}
	for resource, wanted := range limits {
		var current syscall.Rlimit
		if err := syscall.Getrlimit(resource, &current); err != nil {
			return fmt.Errorf("read limit %d: %w", resource, err)
		}
		// The hard limit is lowered too, so that a command cannot raise the soft one.
		value := min(wanted, current.Max)
		if err := syscall.Setrlimit(resource, &syscall.Rlimit{Cur: value, Max: value}); err != nil {
			return fmt.Errorf("set limit %d: %w", resource, err)
		}
	}
	return nil
}

// allowedCapabilities has a bit for each capability of the model: those that root needs to install packages and run
// servers. They are CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, SETGID, SETUID, SETPCAP, NET_BIND_SERVICE,
// NET_RAW, SYS_CHROOT, AUDIT_WRITE and SETFCAP. Without NET_RAW, the kernel does not start the ping of most images.
const allowedCapabilities = 1<<0 | 1<<1 | 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<13 | 1<<18 | 1<<29 | 1<<31

// confineThread limits the capabilities and system calls of all that this thread starts.
func confineThread(filter []byte) error {
	for capability := range uintptr(64) {
		if uint64(allowedCapabilities)>>capability&1 == 1 {
			continue
		}
		// No program can gain a capability that is not in the bounding set. EINVAL means that the kernel has no such one.
		_, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_CAPBSET_DROP, capability, 0)
		if errno != 0 && errno != syscall.EINVAL {
			return syscallError("drop a capability", errno)
		}
	}
	// This thread still has SYS_ADMIN, so it needs no no_new_privs, which would break su and sudo.
	const modeFilter = 2
	program := syscall.SockFprog{Len: uint16(len(filter) / syscall.SizeofSockFilter), Filter: (*syscall.SockFilter)(unsafe.Pointer(unsafe.SliceData(filter)))}
	_, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_SECCOMP, modeFilter, uintptr(unsafe.Pointer(&program)))
	return syscallError("seccomp", errno)
}
