package sandbox

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// idRange has ids for users and groups.
type idRange struct{ first, size int }

// spareUsers returns the ids that sandboxes under Landlock can have. There are none for an ordinary user.
func spareUsers() idRange {
	// With the last three, the job can end the processes of another user, and measure and remove their files.
	const needed = 1<<unix.CAP_SETUID | 1<<unix.CAP_SETGID | 1<<unix.CAP_KILL | 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_FOWNER
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	if err != nil || sets[0].Effective&needed != needed || readSetting("/proc/self/setgroups") == "deny" {
		return idRange{}
	}
	// The first range is above the ids of users, of /etc/subuid and of systemd's containers, and below the ids of our
	// namespaces. It is large, so that jobs in two containers hardly ever choose the same id. The second is for a
	// container that has only 65,536 ids.
	for _, r := range []idRange{{0x7f000000, 0xfd0000}, {40000, 20000}} {
		if r.isMapped("/proc/self/uid_map") && r.isMapped("/proc/self/gid_map") {
			return r
		}
	}
	return idRange{}
}

func (r idRange) isMapped(file string) bool {
	text, _ := os.ReadFile(file) // a kernel without user namespaces has none
	if len(text) == 0 {
		return true
	}
	for line := range strings.Lines(string(text)) {
		var inside, outside, size int
		_, err := fmt.Sscan(line, &inside, &outside, &size)
		if err == nil && inside <= r.first && r.first+r.size <= inside+size {
			return true
		}
	}
	return false
}

// take gives a process that is yet to start an id that no other sandbox has. With an empty range, it does nothing.
func (r idRange) take(attr *syscall.SysProcAttr) (release func(), err error) {
	if r.size == 0 {
		return func() {}, nil
	}
	// The name of an abstract socket is a lock that all jobs see, whatever their sandbox.dir, and that ends with its job.
	// The socket never listens.
	lock, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("reserve a user id: %w", err)
	}
	release = func() { _ = unix.Close(lock) } // it has no data
	start := rand.N(r.size)
	for offset := range r.size {
		id := uint32(r.first + (start+offset)%r.size)
		err = unix.Bind(lock, &unix.SockaddrUnix{Name: fmt.Sprint("@focus-sandbox-user-", id)})
		if err == nil {
			attr.Credential = &syscall.Credential{Uid: id, Gid: id}
			// It must pass through /root to its Python and its folder. Landlock decides which files it can open.
			attr.AmbientCaps = []uintptr{unix.CAP_DAC_OVERRIDE}
			return release, nil
		}
		if err != unix.EADDRINUSE {
			break
		}
	}
	release()
	return nil, fmt.Errorf("reserve a user id: %w", err)
}
