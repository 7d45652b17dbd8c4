package supervisor

import (
	"os"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// inOwnMounts calls start on a thread whose children can mount /proc and /sys in a user namespace. It reports to
// start whether that thread has a mount namespace of its own, which needs the capability SYS_ADMIN.
//
// The kernel lets a user namespace mount /proc only if no mount hides a part of it. Docker makes such mounts, and so
// does NVIDIA's runtime in a privileged container. They are removed for this thread and its children alone.
func inOwnMounts(start func(own bool) error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() {
			// The main thread never ends, and /proc/self shows its mounts. While it is held here, another one is taken.
			defer runtime.UnlockOSThread()
			done <- inOwnMounts(start)
			return
		}
		// The thread stays locked, so it ends with this goroutine. Until its mounts are private, a change of them could
		// reach the mounts of the container.
		own := unix.Unshare(unix.CLONE_FS|unix.CLONE_NEWNS) == nil && makeMountsPrivate() == nil
		if own {
			for _, path := range slices.Backward(slices.Concat(mountsBelow("/proc"), mountsBelow("/sys"))) {
				if !isWithin(path, "/sys/fs/cgroup") {
					_ = unix.Unmount(path, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) // if it stays, the set-up says so
				}
			}
		}
		done <- start(own)
	}()
	return <-done
}

func makeMountsPrivate() error { return unix.Mount("", "/", "", unix.MS_PRIVATE|unix.MS_REC, "") }

func mountProc() error {
	return unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
}

// mountsBelow returns the mount points below a folder, in the order in which they were made.
func mountsBelow(dir string) (paths []string) {
	const mountPoint = 4
	text, _ := os.ReadFile("/proc/self/mountinfo") // without /proc, the start fails with a better error
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) > mountPoint && strings.HasPrefix(fields[mountPoint], dir+"/") {
			paths = append(paths, fields[mountPoint])
		}
	}
	return paths
}
