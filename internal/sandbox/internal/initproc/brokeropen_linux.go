package initproc

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"unsafe"
)

func (b *broker) open(c *call, rule fileCall, flags, mode int) (int, error) {
	// Before ABI 3, Landlock lets O_RDONLY|O_TRUNC empty a file that can only be read. With both bits of O_ACCMODE,
	// it asks for no right at all.
	access := flags & syscall.O_ACCMODE
	if access == syscall.O_ACCMODE || access == syscall.O_RDONLY && flags&syscall.O_TRUNC != 0 {
		return 0, syscall.EACCES
	}
	const exclusive = syscall.O_CREAT | syscall.O_EXCL
	last := lastLink(flags&syscall.O_NOFOLLOW == 0 && flags&exclusive != exclusive)
	p, err := b.placeOf(c, rule, strings.IndexByte(rule.args, 'p'), last)
	switch {
	case err != nil:
		return 0, err
	case !p.own && isWithin(p.real, "/proc") && access == syscall.O_RDONLY:
		return b.openInProc(c, p.real, flags)
	case p.named == "/dev/ptmx":
		return 0, b.refuse("a terminal", syscall.ENOENT)
	case !p.moved:
		return 0, errProceed
	}
	if info, err := os.Lstat(p.real); err == nil && info.Mode()&os.ModeNamedPipe != 0 && flags&syscall.O_NONBLOCK == 0 {
		return 0, b.refuse("a wait for the FIFO "+p.named, syscall.EACCES)
	}
	// The kernel passes no handle of O_PATH to another process. With O_NONBLOCK, no FIFO can stop the broker.
	ourFlags := flags&^oPath | syscall.O_NONBLOCK | syscall.O_CLOEXEC | syscall.O_NOCTTY
	var fd int
	if p.own {
		fd, err = b.openOwn(c, p.real, ourFlags, uint32(mode))
	} else {
		fd, err = b.openShown(p.real, ourFlags)
	}
	if err != nil {
		return 0, err
	}
	defer closeFD(fd)
	if err := syscall.SetNonblock(fd, flags&syscall.O_NONBLOCK != 0); err != nil {
		return 0, err
	}
	return b.give(c, fd, anyFD, flags)
}

func (b *broker) openOwn(c *call, real string, flags int, mode uint32) (int, error) {
	if flags&syscall.O_CREAT != 0 {
		defer c.takeUmask()()
	}
	name, dir, err := b.handle(real, keepLink)
	if err != nil {
		return 0, err
	}
	defer closeFD(dir)
	return syscall.Open(name, flags|syscall.O_NOFOLLOW, mode)
}

// openShown opens the target of a link that leads out of the folder. Landlock judges that.
func (b *broker) openShown(real string, flags int) (fd int, err error) {
	const noMagicLinks = 0x02 // /dev/stdin would be the stream of this process
	name, err := syscall.BytePtrFromString(real)
	if err != nil {
		return 0, err
	}
	err = underLandlock(b.ruleset, func() error {
		how := struct{ flags, mode, resolve uint64 }{flags: uint64(uint32(flags &^ syscall.O_CREAT)), resolve: noMagicLinks}
		opened, _, errno := syscall.Syscall6(sysOpenat2, 0, uintptr(unsafe.Pointer(name)), uintptr(unsafe.Pointer(&how)), unsafe.Sizeof(how), 0, 0)
		fd = int(opened)
		return syscallError("openat2", errno)
	})
	return fd, err
}

// isForeignProcess reports whether a path is in the folder of /proc of a process outside the sandbox.
func (b *broker) isForeignProcess(real string) bool {
	rest, inProc := strings.CutPrefix(real, "/proc/")
	first, _, _ := strings.Cut(rest, "/")
	return inProc && atoi(first) > 0 && !b.mark.isMember(atoi(first))
}

// A command can read these in /proc, and in the folders of the sandbox's processes there. Landlock allows nothing
// in /proc, because a rule would hold for the command lines of all processes.
var (
	machineFiles = []string{"", "cpuinfo", "filesystems", "loadavg", "meminfo", "stat", "uptime", "version", "vmstat", "diskstats", "swaps", "mounts"}
	processFiles = []string{
		"auxv", "cgroup", "cmdline", "comm", "environ", "fd", "io", "limits", "maps", "mountinfo", "mounts",
		"smaps", "smaps_rollup", "stat", "statm", "status", "task",
	}
)

func (b *broker) openInProc(c *call, real string, flags int) (int, error) {
	name := strings.TrimPrefix(real[len("/proc"):], "/")
	process, file, _ := strings.Cut(name, "/")
	if process == "self" {
		process = c.field("status", "Tgid")
	}
	switch {
	case b.isForeignProcess(real):
		return 0, syscall.ENOENT
	case strings.HasPrefix(file, "fd/"):
		return 0, errProceed
	case b.mark.isMember(atoi(process)) && slices.Contains(processFiles, file):
		name = process + "/" + file
	case !slices.Contains(machineFiles, name):
		// The C library reads /proc/sys on its own, and does without it.
		if process == "sys" {
			return 0, syscall.ENOENT
		}
		return 0, b.refuse("open "+real, syscall.EACCES)
	}
	fd, err := syscall.Open("/proc/"+name, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	defer closeFD(fd)
	return b.give(c, fd, anyFD, flags)
}
