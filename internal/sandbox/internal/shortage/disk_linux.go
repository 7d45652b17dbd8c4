package shortage

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// readDisk returns what this user can still write in a folder. The numbers of the file system include the quota of a project.
func readDisk(dir string) (bytes, inodes level) {
	bytes = noLimit()
	inodes = noLimit()
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return bytes, inodes
	}
	defer func() { _ = unix.Close(fd) }() // it was only read
	var s unix.Statfs_t
	if unix.Fstatfs(fd, &s) != nil {
		return bytes, inodes
	}
	// A file system without a fixed number, such as btrfs for inodes, reports 0.
	if s.Blocks > 0 {
		bytes = level{int64(s.Bavail) * int64(s.Bsize), int64(s.Blocks) * int64(s.Bsize)}
	}
	if int64(s.Files) > 0 {
		inodes = level{int64(s.Ffree), int64(s.Files)}
	}
	for kind, id := range []int{userQuota: os.Geteuid(), groupQuota: os.Getegid()} {
		if q, err := readQuota(fd, kind, id); err == nil {
			now := uint64(time.Now().Unix())
			bytes = bytes.tighter(quotaLevel(q.space, q.hardBlocks<<10, q.softBlocks<<10, q.blockGrace, now))
			inodes = inodes.tighter(quotaLevel(q.inodes, q.hardInodes, q.softInodes, q.inodeGrace, now))
		}
	}
	return bytes, inodes
}

// The kinds of quota, as in quotactl(2).
const (
	userQuota = iota
	groupQuota
)

// quota is the kernel's struct if_dqblk. Its limits of blocks are in KiB.
type quota struct {
	hardBlocks, softBlocks, space  uint64
	hardInodes, softInodes, inodes uint64
	blockGrace, inodeGrace         uint64
	_                              uint64
}

func readQuota(fd, kind, id int) (q quota, err error) {
	const getQuota = 0x800007
	_, _, errno := unix.Syscall6(unix.SYS_QUOTACTL_FD, uintptr(fd), getQuota<<8|uintptr(kind), uintptr(id), uintptr(unsafe.Pointer(&q)), 0, 0)
	if errno != 0 {
		return q, errno
	}
	return q, nil
}

// quotaLevel returns what a quota leaves. A limit of 0 is none, and the soft one holds after its time of grace.
func quotaLevel(used, hard, soft, graceEnds, now uint64) level {
	limit := hard
	if soft > 0 && graceEnds > 0 && now >= graceEnds {
		limit = soft
	}
	if limit == 0 {
		return noLimit()
	}
	return level{int64(limit) - int64(used), int64(limit)}
}

// The file systems whose server keeps the quotas: NFS, SMB in two versions, Lustre, GPFS and BeeGFS.
var remoteSystems = []uint32{unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, 0x0bd00bd0, 0x47504653, 0x19830326}

var quotaOption = regexp.MustCompile(`[ ,](usr|grp|u|g)?j?quota\b`)

// hasHiddenQuota reports whether a folder can have a quota that readDisk does not see.
func hasHiddenQuota(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	var system unix.Statfs_t
	var folder unix.Stat_t
	if errors.Join(unix.Fstatfs(int(f.Fd()), &system), unix.Fstat(int(f.Fd()), &folder)) != nil {
		return false
	}
	if slices.Contains(remoteSystems, uint32(system.Type)) {
		return true
	}
	// A kernel before 5.14 lacks the call, and a container may forbid it.
	_, err = readQuota(int(f.Fd()), userQuota, os.Geteuid())
	if !errors.Is(err, unix.ENOSYS) && !errors.Is(err, unix.EPERM) {
		return false
	}
	device := fmt.Sprintf(" %d:%d ", unix.Major(folder.Dev), unix.Minor(folder.Dev))
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	for line := range strings.Lines(string(mounts)) {
		if strings.Contains(line, device) && quotaOption.MatchString(line) {
			return true
		}
	}
	return false
}
