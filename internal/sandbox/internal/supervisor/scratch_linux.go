package supervisor

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"focus/internal/sandbox/internal/shortage"
)

// maxSparseFile bounds the time that mkfs takes.
const maxSparseFile = 1 << 40

// isOverlay reports whether a folder is on an overlay, as all that is no volume is in a container.
func isOverlay(dir string) bool {
	var disk unix.Statfs_t
	return unix.Statfs(dir, &disk) == nil && disk.Type == unix.OVERLAYFS_SUPER_MAGIC
}

// chooseScratch says where running sandboxes keep their files. With ownMounts, it can mount a disk for that.
//
// An overlay cannot be the upper layer of another, so on one they need another file system. A disk comes first,
// because files in memory take that from the trainer, and because a tmpfs works only from Linux 6.6 on.
func chooseScratch(dir string, ownMounts bool) (Scratch, error) {
	if !isOverlay(dir) {
		return Scratch{Kind: InFolder, Dir: dir}, nil
	}
	s := Scratch{Kind: InMemory, Dir: filepath.Join(dir, "scratch")}
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return s, err
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err != nil {
		return s, err
	}
	// The other half is for images and snapshots. A full ext4 refuses a write, while a full disk below it loses one.
	onDisk := min(int64(disk.Bavail)*int64(disk.Bsize)/2, maxSparseFile)
	// Only a privileged container has loop devices, and not every image has mkfs.ext4.
	if ownMounts && mountSparseFile(s.Dir, onDisk) == nil {
		return Scratch{Kind: InSparseFile, Dir: s.Dir, Bytes: onDisk}, nil
	}
	s.Bytes = shortage.ReadCapacity().Memory / 2
	return s, nil
}

// mount mounts the tmpfs, if the files are in memory. It needs no rights outside of a user namespace.
func (s Scratch) mount() error {
	if s.Kind != InMemory {
		return nil
	}
	// focus reads how much is free, and can be another user than the supervisor. The folder above is closed to all others.
	if err := unix.Mount("sandboxes", s.Dir, "tmpfs", 0, fmt.Sprint("mode=755,size=", s.Bytes)); err != nil {
		return fmt.Errorf("mount a tmpfs in %s: %w", s.Dir, err)
	}
	return nil
}

// openScratch makes the scratch folder ready for sandboxes.
func (srv *server) openScratch() error {
	if srv.Scratch.Kind != InSparseFile {
		return srv.Scratch.mount()
	}
	root, err := os.Open(srv.Scratch.Dir)
	srv.sparseDisk = &sparseDisk{root: root}
	return err
}

// mountSparseFile mounts a new ext4 at dir, whose blocks are in a file beside it. The file has no name, and the kernel
// frees it and its loop device with the last mount. So a kill leaves nothing behind.
func mountSparseFile(dir string, size int64) error {
	control, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { _ = control.Close() }() // nothing was written
	file, err := makeFileSystem(filepath.Dir(dir), size)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // the loop device has its own reference
	// A container's /dev lacks the devices that were made after its start, so the node is made in a tmpfs.
	if err := unix.Mount("devices", dir, "tmpfs", 0, "mode=700"); err != nil {
		return err
	}
	device, err := attach(control, file, dir)
	if err != nil {
		return err
	}
	defer func() { _ = device.Close() }() // the mount has its own reference
	// With discard, a file that is deleted gives its blocks back. Nothing here has to outlive a loss of power.
	return unix.Mount(device.Name(), dir, "ext4", 0, "discard,nobarrier,noinit_itable,errors=remount-ro")
}

// makeFileSystem returns a sparse file in dir that holds an empty ext4 of size bytes.
func makeFileSystem(dir string, size int64) (*os.File, error) {
	file, err := os.CreateTemp(dir, "disk")
	if err != nil {
		return nil, err
	}
	program, err := exec.LookPath("mkfs.ext4")
	if err != nil {
		program = "/sbin/mkfs.ext4"
	}
	// Snapshots need times in nanoseconds, which only inodes of 256 bytes have.
	mkfs := exec.Command(program, "-q", "-F", "-m0", "-b4096", "-I256", "-i8192",
		"-O", "^has_journal,^resize_inode,sparse_super2", "-E", "nodiscard,lazy_itable_init=1,num_backup_sb=0", file.Name())
	if err := errors.Join(file.Truncate(size), mkfs.Run(), os.Remove(file.Name())); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// attach returns a loop device for a file. Its node is in dir.
func attach(control, file *os.File, dir string) (device *os.File, err error) {
	config := unix.LoopConfig{Fd: uint32(file.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
	// Another process can take a free device first, as when the ranks of a trainer start together.
	for range 100 {
		device, err = openFreeLoop(control, dir)
		if err != nil {
			return nil, err
		}
		err = unix.IoctlLoopConfigure(int(device.Fd()), &config)
		if err == nil {
			return device, nil
		}
		_ = errors.Join(device.Close(), os.Remove(device.Name())) // err says more
		if err != unix.EBUSY {
			break
		}
	}
	return nil, err
}

func openFreeLoop(control *os.File, dir string) (*os.File, error) {
	n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, err
	}
	numbers, err := os.ReadFile(fmt.Sprintf("/sys/block/loop%d/dev", n))
	if err != nil {
		return nil, err
	}
	var major, minor uint32
	if _, err := fmt.Sscanf(string(numbers), "%d:%d", &major, &minor); err != nil {
		return nil, err
	}
	node := filepath.Join(dir, "loop")
	if err := unix.Mknod(node, unix.S_IFBLK|0o600, int(unix.Mkdev(major, minor))); err != nil {
		return nil, err
	}
	return os.OpenFile(node, os.O_RDWR, 0)
}

// sparseDisk notices that the disk below a sparse file has had no space for it. A nil one has nothing to notice.
type sparseDisk struct {
	root *os.File
	mu   sync.Mutex
	err  error
}

// flush hands all that was written to the disk below. A write to the sparse file fails long after the command that
// caused it has succeeded, and any sandbox can have lost that data. So the first error stays for all of them.
func (d *sparseDisk) flush() error {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err != nil {
		return d.err
	}
	if err := unix.Syncfs(int(d.root.Fd())); err != nil {
		d.err = fmt.Errorf("%w: %v. Free some of it, or name a volume in sandbox.dir, and resume the job", ErrDiskLost, err)
	}
	return d.err
}
