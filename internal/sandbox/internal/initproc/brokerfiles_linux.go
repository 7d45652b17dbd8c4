package initproc

import (
	"os"
	"path"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"unsafe"
)

const (
	atCWD        = -100
	atNoFollow   = 0x100
	atEffective  = 0x200
	atFollow     = 0x400
	sizeOfStatx  = 256
	sizeOfTimes  = 32
	sizeOfUtimes = 16
)

// effect says what a system call does with a file.
type effect int

const (
	// looks reads what stat(2) tells. Landlock does not confine that.
	looks effect = iota
	// asksRights is access(2), and readsLink is readlink(2).
	asksRights
	readsLink
	opens
	// changesEntry adds or removes a name. Landlock confines that.
	changesEntry
	// movesEntry has two paths. ABI 1 forbids it between folders, also within the sandbox.
	movesEntry
	// changesInode sets the mode, the owner, the times or the size. Landlock confines only the last, from ABI 3 on.
	changesInode
	// enters and executes change the caller itself, so the broker cannot make the call.
	enters
	executes
)

// fileCall describes a system call that names a file.
type fileCall struct {
	effect effect
	// args has a letter for each argument up to the last that matters:
	//
	//	d  the folder of the next path          p  a path           f  an open file in place of a path
	//	t  a text that is no path to look up    a  flags AT_*       .  a number
	//	i  size bytes to read, or NULL          o  size bytes to write
	args string
	last lastLink
	size int
}

const (
	sizeOfStat   = int(unsafe.Sizeof(syscall.Stat_t{}))
	sizeOfStatfs = int(unsafe.Sizeof(syscall.Statfs_t{}))
)

var fileCalls = map[string]fileCall{
	"stat":       {looks, "po", followLink, sizeOfStat},
	"lstat":      {looks, "po", keepLink, sizeOfStat},
	"newfstatat": {looks, "dpoa", followLink, sizeOfStat},
	"fstatat":    {looks, "dpoa", followLink, sizeOfStat},
	"statx":      {looks, "dpa.o", followLink, sizeOfStatx},
	"statfs":     {looks, "po", followLink, sizeOfStatfs},
	"access":     {asksRights, "p", followLink, 0},
	"faccessat":  {asksRights, "dp", followLink, 0},
	"faccessat2": {asksRights, "dp.a", followLink, 0},
	"readlink":   {readsLink, "p", keepLink, 0},
	"readlinkat": {readsLink, "dp", keepLink, 0},
	"open":       {opens, "p", followLink, 0},
	"openat":     {opens, "dp", followLink, 0},
	"creat":      {opens, "p", followLink, 0},
	"mkdir":      {changesEntry, "p", keepLink, 0},
	"mkdirat":    {changesEntry, "dp", keepLink, 0},
	"mknod":      {changesEntry, "p", keepLink, 0},
	"mknodat":    {changesEntry, "dp", keepLink, 0},
	"rmdir":      {changesEntry, "p", keepLink, 0},
	"unlink":     {changesEntry, "p", keepLink, 0},
	"unlinkat":   {changesEntry, "dp", keepLink, 0},
	"symlink":    {changesEntry, "tp", keepLink, 0},
	"symlinkat":  {changesEntry, "tdp", keepLink, 0},
	"rename":     {movesEntry, "pp", keepLink, 0},
	"renameat":   {movesEntry, "dpdp", keepLink, 0},
	"renameat2":  {movesEntry, "dpdp", keepLink, 0},
	"link":       {movesEntry, "pp", keepLink, 0},
	"linkat":     {movesEntry, "dpdpa", keepLink, 0},
	"chmod":      {changesInode, "p", followLink, 0},
	"fchmodat":   {changesInode, "dp", followLink, 0},
	"fchmod":     {changesInode, "f", followLink, 0},
	"chown":      {changesInode, "p", followLink, 0},
	"lchown":     {changesInode, "p", keepLink, 0},
	"fchownat":   {changesInode, "dp..a", followLink, 0},
	"fchown":     {changesInode, "f", followLink, 0},
	"utime":      {changesInode, "pi", followLink, sizeOfUtimes},
	"utimes":     {changesInode, "pi", followLink, sizeOfTimes},
	"utimensat":  {changesInode, "dpia", followLink, sizeOfTimes},
	"truncate":   {changesInode, "p", followLink, 0},
	"chdir":      {enters, "p", followLink, 0},
	"execve":     {executes, "p", followLink, 0},
}

// fileCall answers a system call that names a file.
func (b *broker) fileCall(c *call, rule fileCall) (int, error) {
	name := b.names[c.number]
	index := strings.IndexAny(rule.args, "pf")
	switch {
	case rule.effect == opens && name == "creat":
		return b.open(c, rule, syscall.O_CREAT|syscall.O_WRONLY|syscall.O_TRUNC, c.int(1))
	case rule.effect == opens:
		return b.open(c, rule, c.int(index+1), c.int(index+2))
	case strings.HasPrefix(name, "mknod") && isDevice(c.int(index+1)):
		return 0, syscall.EPERM
	case strings.Contains(name, "chown") && !isOwn(c.int(index+1), c.int(index+2)):
		return 0, b.refuse("chown", syscall.EPERM)
	case rule.args == "f" || name == "utimensat" && c.args[index] == 0:
		return 0, b.changeOpenFile(c, name)
	}
	p, err := b.placeOf(c, rule, index, rule.lastLinkOf(c))
	if err != nil {
		return 0, err
	}
	switch {
	case b.isForeignProcess(p.real):
		return 0, syscall.ENOENT
	case rule.effect == enters || rule.effect == executes:
		return 0, b.enter(name, p)
	case rule.effect == asksRights:
		return 0, b.access(p, c.int(index+1))
	case !p.own && (rule.effect == movesEntry || rule.effect == changesInode):
		// With namespaces, these paths are mounted read-only.
		return 0, syscall.EROFS
	case !p.own && p.moved && rule.effect == looks:
		return b.perform(c, rule, p)
	case !p.own || !p.moved && rule.effect != movesEntry && rule.effect != changesInode:
		return 0, errProceed
	case rule.effect == readsLink:
		return b.readLink(c, p, index)
	case strings.HasPrefix(name, "mkdir") || strings.HasPrefix(name, "mknod"):
		defer c.takeUmask()()
	}
	return b.perform(c, rule, p)
}

func isDevice(mode int) bool {
	return mode&syscall.S_IFMT == syscall.S_IFCHR || mode&syscall.S_IFMT == syscall.S_IFBLK
}

// isOwn reports whether the ids for chown are the sandbox's own. With -1, an id stays.
func isOwn(uid, gid int) bool {
	return (uid == -1 || uid == os.Getuid()) && (gid == -1 || gid == os.Getgid())
}

// lastLinkOf returns what a call does with a link at the end of its first path.
func (rule fileCall) lastLinkOf(c *call) lastLink {
	index := strings.IndexByte(rule.args, 'a')
	switch {
	case index < 0:
		return rule.last
	case rule.effect == movesEntry:
		return c.int(index)&atFollow != 0
	}
	return c.int(index)&atNoFollow == 0
}

// placeOf returns where the path in an argument leads.
func (b *broker) placeOf(c *call, rule fileCall, index int, last lastLink) (place, error) {
	name, err := b.text(c, c.args[index])
	if err != nil {
		return place{}, err
	}
	if name == "" {
		return place{}, syscall.ENOENT
	}
	dir := atCWD
	if index > 0 && rule.args[index-1] == 'd' {
		dir = c.int(index - 1)
	}
	p, err := b.locateFrom(c, dir, name, last)
	// The real path has lost a slash at its end, with which the kernel finds only a folder.
	if err == nil && p.moved && strings.HasSuffix(name, "/") && rule.effect != changesEntry {
		if info, err := os.Lstat(p.real); err == nil && info.Mode().IsRegular() {
			return p, syscall.ENOTDIR
		}
	}
	return p, err
}

// locateFrom returns where a path leads that can be relative to an open folder of the caller.
func (b *broker) locateFrom(c *call, dir int, name string, last lastLink) (place, error) {
	if path.IsAbs(name) {
		return b.locate(name, last)
	}
	link := "cwd"
	if dir != atCWD {
		link = "fd/" + strconv.Itoa(dir)
	}
	start, err := os.Readlink(c.proc(link))
	if err != nil {
		return place{}, syscall.EBADF
	}
	if !path.IsAbs(start) {
		return place{}, syscall.ENOTDIR
	}
	return b.locate(start+"/"+name, last)
}

// perform makes the call in place of the caller, with copies of all that its arguments point to. first is where its
// first path leads.
func (b *broker) perform(c *call, rule fileCall, first place) (int, error) {
	args := c.args
	var pinner runtime.Pinner
	defer pinner.Unpin()
	pointTo := func(data []byte) uint64 {
		pinner.Pin(&data[0])
		return uint64(uintptr(unsafe.Pointer(&data[0])))
	}
	buffer := make([]byte, rule.size)
	for i, letter := range rule.args {
		switch letter {
		case 'p':
			name, fd, err := b.handleOf(c, rule, i, first)
			if err != nil {
				return 0, err
			}
			defer closeFD(fd)
			args[i] = pointTo([]byte(name + "\x00"))
		case 't':
			text, err := b.text(c, args[i])
			if err != nil {
				return 0, err
			}
			args[i] = pointTo([]byte(text + "\x00"))
		case 'i':
			if args[i] == 0 {
				continue
			}
			if err := b.read(c, args[i], buffer); err != nil {
				return 0, err
			}
			args[i] = pointTo(buffer)
		case 'o':
			args[i] = pointTo(buffer)
		}
	}
	// All paths are absolute, so the kernel ignores the numbers of folders, which are the caller's.
	result, _, errno := syscall.Syscall6(uintptr(c.number), uintptr(args[0]), uintptr(args[1]), uintptr(args[2]), uintptr(args[3]), uintptr(args[4]), 0)
	if errno != 0 {
		return 0, errno
	}
	if out := strings.IndexByte(rule.args, 'o'); out >= 0 {
		return int(result), b.write(c, c.args[out], buffer)
	}
	return int(result), nil
}

// handleOf is [view.handle] for the path in an argument.
func (b *broker) handleOf(c *call, rule fileCall, index int, first place) (name string, fd int, err error) {
	if index != strings.IndexByte(rule.args, 'p') {
		second, err := b.placeOf(c, rule, index, keepLink)
		if err != nil {
			return "", 0, err
		}
		if !second.own {
			return "", 0, syscall.EROFS
		}
		return b.handle(second.real, keepLink)
	}
	if !first.own {
		// A link in the folder leads to a file that is shown. In /proc, "self" would be this process.
		if isWithin(first.real, "/proc") {
			return "", 0, syscall.ENOENT
		}
		fd, err = syscall.Open(first.real, oPath|syscall.O_CLOEXEC, 0)
		return fdPath(fd), fd, err
	}
	return b.handle(first.real, rule.lastLinkOf(c))
}

// changeOpenFile is fchmod, fchown and futimens. A command can open the files of its Python, and may own them.
func (b *broker) changeOpenFile(c *call, name string) error {
	fd, err := syscall.Open(c.proc("fd/"+strconv.Itoa(c.int(0))), oPath|syscall.O_CLOEXEC, 0)
	if err != nil {
		return syscall.EBADF
	}
	defer closeFD(fd)
	real, err := os.Readlink(fdPath(fd))
	if err != nil || !isWithin(real, b.dir) {
		return syscall.EROFS
	}
	switch name {
	case "fchmod":
		return syscall.Chmod(fdPath(fd), uint32(c.int(1)))
	case "fchown":
		return nil // the ids are those that it has
	}
	const now = 1<<30 - 1
	times := [2]syscall.Timespec{{Nsec: now}, {Nsec: now}}
	if c.args[2] != 0 {
		if err := b.read(c, c.args[2], unsafe.Slice((*byte)(unsafe.Pointer(&times)), sizeOfTimes)); err != nil {
			return err
		}
	}
	return syscall.UtimesNano(fdPath(fd), times[:])
}

// access answers with the effective rights. The kernel would use the rights of the user id alone, which may not enter
// /root.
func (b *broker) access(p place, mode int) error {
	const writable = 2
	if !p.own && (isWithin(p.real, "/proc") || isWithin(p.real, "/dev")) {
		return errProceed
	}
	if !p.own && mode&writable != 0 {
		return syscall.EROFS
	}
	name, err := syscall.BytePtrFromString(p.real)
	if err != nil {
		return err
	}
	_, _, errno := syscall.Syscall6(sysFaccessat2, 0, uintptr(unsafe.Pointer(name)), uintptr(mode), atEffective, 0, 0)
	return syscallError("faccessat2", errno)
}

func (b *broker) readLink(c *call, p place, index int) (int, error) {
	name, fd, err := b.handle(p.real, keepLink)
	if err != nil {
		return 0, err
	}
	defer closeFD(fd)
	target, err := os.Readlink(name)
	if err != nil {
		return 0, err
	}
	target = target[:min(len(target), max(0, c.int(index+2)))]
	return len(target), b.write(c, c.args[index+1], []byte(target))
}

// enter answers chdir and execve, which work only with a path that the kernel finds by itself.
func (b *broker) enter(call string, p place) error {
	if !p.moved {
		return errProceed
	}
	wanted, err := os.Stat(p.real)
	if err != nil {
		return err
	}
	found, err := os.Stat(p.named)
	// In the host's /tmp, relative paths lead to the same files as in the sandbox's /tmp.
	if err == nil && (os.SameFile(wanted, found) || wanted.IsDir() && found.IsDir()) {
		return errProceed
	}
	return b.refuse(call+" "+p.named, syscall.EACCES)
}
