package initproc

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"syscall"
	"unsafe"
)

// members are the processes of the sandbox, without this one.
type members interface {
	// list returns their ids.
	list() []string
	// kill sends SIGKILL to all. The caller holds the lock of the init process.
	kill()
}

// namespaceMembers are all other processes of a PID namespace. Only its process 1 may use this type.
type namespaceMembers struct{}

func (namespaceMembers) list() []string {
	return slices.DeleteFunc(numberedEntries("/proc"), func(pid string) bool { return pid == "1" })
}

func (namespaceMembers) kill() { _ = syscall.Kill(-1, syscall.SIGKILL) } // it fails if there is none

// MarkResource is RLIMIT_LOCKS, which Linux has not enforced since 2.4. Its hard limit marks the processes of a
// sandbox without namespaces: each inherits it, and the seccomp filter lets none change it. Unlike a parent or a
// session, the mark stays with a daemon, also after the init process has died.
const MarkResource = 10

// mark is the value of that limit.
type mark uint64

// has reports whether a process or thread has the mark. The threads of this process have it too.
func (m mark) has(pid int) bool {
	var limit syscall.Rlimit
	_, _, errno := syscall.RawSyscall6(syscall.SYS_PRLIMIT64, uintptr(pid), MarkResource, 0, uintptr(unsafe.Pointer(&limit)), 0, 0)
	return errno == 0 && limit.Max == uint64(m)
}

// isMember reports whether an id belongs to a process or thread of the sandbox, other than this process and its
// threads.
func (m mark) isMember(pid int) bool {
	return pid > 0 && m.has(pid) && syscall.Tgkill(os.Getpid(), pid, 0) == syscall.ESRCH
}

func (m mark) list() []string {
	// This process adopts all orphans, so without a child there is no member, and the host's list need not be read.
	if !hasChildren() {
		return nil
	}
	return slices.DeleteFunc(numberedEntries("/proc"), func(pid string) bool { return !m.isMember(atoi(pid)) })
}

// kill relies on the lock: nothing is reaped meanwhile, so a process that forks and exits leaves a new id for each look.
func (m mark) kill() {
	if hasChildren() {
		killMatching(m.isMember)
	}
}

// EndMarked kills all processes with the mark of a sandbox whose init process may have died before them.
func EndMarked(value uint64) {
	text := []byte(" " + strconv.FormatUint(value, 10) + " ")
	killMatching(func(pid int) bool {
		// Root of a container may not call prlimit for another user, but can read this file.
		limits, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/limits") // the process may have ended
		_, locks, _ := bytes.Cut(limits, []byte("Max file locks"))
		locks, _, _ = bytes.Cut(locks, []byte("\n"))
		return bytes.Contains(locks, text)
	})
}

// killMatching kills the members of a sandbox, until a look finds no new one.
func killMatching(isMember func(pid int) bool) {
	killed := map[int]bool{}
	for foundNew := true; foundNew; {
		foundNew = false
		for _, name := range numberedEntries("/proc") {
			pid := atoi(name)
			group, err := syscall.Getpgid(pid)
			if err != nil || !isMember(pid) {
				continue
			}
			foundNew = foundNew || !killed[pid]
			killed[pid] = true
			// A signal to the group stops a fork bomb at once. The init process has begun a session, so a group
			// with a member has no process from outside.
			if group > 1 && group != syscall.Getpgrp() {
				_ = syscall.Kill(-group, syscall.SIGKILL) // it may have ended just now
			}
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// hasChildren reports whether this process has a child, also one that has ended and was not yet reaped.
func hasChildren() bool {
	const all = 0
	var info [128]byte
	_, _, errno := syscall.RawSyscall6(syscall.SYS_WAITID, all, 0, uintptr(unsafe.Pointer(&info)), syscall.WEXITED|syscall.WNOHANG|syscall.WNOWAIT|syscall.WALL, 0, 0)
	return errno != syscall.ECHILD
}

// atoi returns 0 for a text that is no number.
func atoi(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}
