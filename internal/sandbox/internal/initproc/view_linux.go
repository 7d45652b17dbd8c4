package initproc

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"unsafe"
)

// view decides where a path leads in a sandbox without namespaces. A path that is not shown leads into the folder
// of the sandbox: /tmp/a is the file tmp/a there. So honest code finds what it finds with namespaces.
//
// The view is no wall, because a command can change a path after the broker has read it. Landlock is the wall.
type view struct {
	dir, temp string
	// root and rootFD are both that folder.
	root   *os.Root
	rootFD int
	shown  []string
	// unmade has the folders that are made when a command first names them. Most are never used.
	unmade map[string]bool
}

// makeView makes the folder of a sandbox.
func makeView(l *Landlock) (v view, err error) {
	v = view{dir: l.Dir, temp: l.Temp, unmade: map[string]bool{"/root": true, "/home": true, "/var": true, "/var/tmp": true}}
	v.shown = slices.Concat(l.Shown, devices, []string{"/proc", "/dev/fd", "/dev/stdin", "/dev/stdout", "/dev/stderr"})
	for _, name := range append([]string{l.Dir}, v.shown...) {
		for above := path.Dir(name); above != "/"; above = path.Dir(above) {
			v.unmade[above] = true
		}
	}
	v.unmade["/dev/shm"] = true
	if err := os.Mkdir(l.Dir, 0o755); err != nil {
		return v, err
	}
	v.root, err = os.OpenRoot(l.Dir)
	if err != nil {
		return v, err
	}
	// Programs look up the name of their machine, which only a namespace could change.
	machine, _ := os.Hostname()
	v.rootFD, err = syscall.Open(l.Dir, oPath|syscall.O_CLOEXEC, 0)
	return v, errors.Join(
		err,
		v.root.Mkdir("app", 0o755),
		v.root.Mkdir("etc", 0o755),
		v.root.MkdirAll("."+strings.TrimPrefix(l.Temp, l.Dir), 0o755),
		v.root.WriteFile("etc/passwd", fmt.Appendf(nil, "root:x:%d:%d::/root:/bin/bash\n", os.Getuid(), os.Getgid()), 0o644),
		v.root.WriteFile("etc/group", fmt.Appendf(nil, "root:x:%d:\n", os.Getgid()), 0o644),
		v.root.WriteFile("etc/hosts", []byte("127.0.0.1 localhost "+machine+"\n::1 localhost\n"), 0o644),
	)
}

// place is where a path leads.
type place struct {
	// named is the absolute path that the command has given, and real is the one on the host.
	named, real string
	// own says that it is in the folder of the sandbox. moved says that the kernel would not find it by itself.
	own, moved bool
}

// isWithin reports whether a path is the folder dir, or lies below it.
func isWithin(name, dir string) bool {
	rest, found := strings.CutPrefix(name, dir)
	return found && (rest == "" || rest[0] == '/')
}

// lastLink says what a call does if the last part of its path is a symbolic link.
type lastLink bool

const (
	followLink lastLink = true
	keepLink   lastLink = false
)

// locate returns where an absolute path leads.
func (v *view) locate(name string, last lastLink) (place, error) {
	const maxLinks = 40
	p := place{named: path.Clean(name), real: name}
	for range maxLinks {
		p.real = path.Clean(p.real)
		if !isWithin(p.real, v.dir) {
			if slices.ContainsFunc(v.shown, func(shown string) bool { return isWithin(p.real, shown) }) {
				return p, nil
			}
			// A link on the host leads from TMPDIR into the folder.
			p.moved = p.moved || !isWithin(p.real, v.temp)
			p.real = path.Join(v.dir, p.real)
		}
		inside := p.real[len(v.dir):]
		v.makeFolder(path.Dir(inside))
		v.makeFolder(inside)
		target, found := v.throughFirstLink(p.real, last)
		if !found {
			p.own = true
			return p, nil
		}
		p.real = target
	}
	return p, syscall.ELOOP
}

func (v *view) makeFolder(name string) {
	if v.unmade[name] {
		delete(v.unmade, name)
		_ = v.root.MkdirAll("."+name, 0o755) // the command then gets the error of its own call
	}
}

// throughFirstLink replaces the first symbolic link of a path in the folder by its target.
func (v *view) throughFirstLink(name string, last lastLink) (string, bool) {
	for end := len(v.dir) + 1; end <= len(name); end++ {
		if end < len(name) && name[end] != '/' || end == len(name) && last == keepLink {
			continue
		}
		target, err := os.Readlink(name[:end])
		if err != nil {
			continue
		}
		if !path.IsAbs(target) {
			target = path.Dir(name[:end]) + "/" + target
		}
		return target + name[end:], true
	}
	return "", false
}

// pin opens a real path in the folder, only as a handle. The kernel follows no link on the way, so the handle is
// inside the folder, whatever commands do meanwhile.
func (v *view) pin(real string) (int, error) {
	const noSymlinks, beneath = 0x04, 0x08
	name, err := syscall.BytePtrFromString("." + real[len(v.dir):])
	if err != nil {
		return 0, err
	}
	how := struct{ flags, mode, resolve uint64 }{flags: oPath | syscall.O_CLOEXEC, resolve: noSymlinks | beneath}
	fd, _, errno := syscall.Syscall6(sysOpenat2, uintptr(v.rootFD), uintptr(unsafe.Pointer(name)), uintptr(unsafe.Pointer(&how)), unsafe.Sizeof(how), 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(fd), nil
}

// handle returns a path for a call on a real path in the folder, and the file descriptor on which that path rests.
// With keepLink, the call must not follow a link at the end of the path.
func (v *view) handle(real string, last lastLink) (name string, fd int, err error) {
	if last == followLink {
		fd, err = v.pin(real)
		return fdPath(fd), fd, err
	}
	if real == v.dir {
		fd, err = v.pin(real)
		return fdPath(fd) + "/.", fd, err
	}
	fd, err = v.pin(path.Dir(real))
	return fdPath(fd) + "/" + path.Base(real), fd, err
}

func fdPath(fd int) string { return fmt.Sprint("/proc/self/fd/", fd) }
