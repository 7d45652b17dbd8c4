package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/snapshot"
	"focus/internal/sandbox/internal/supervisor"
)

// markSuffix ends the name of a link beside the folder of a sandbox. Its text is the mark of the processes.
const markSuffix = ".mark"

// landlock is what the sandboxes of a host under Landlock share.
type landlock struct {
	abi     int
	program string
	filter  []byte
	calls   map[string]int
	// users is empty if sandboxes have the user id of the job.
	users idRange
	job   *Job
	// dir is the real path of the job's folder.
	dir string
	// shortDir is a folder with a short path for links to the sandboxes' TMPDIR, or empty if those need none.
	shortDir string
}

func (l *landlock) String() string {
	if l.users.size == 0 {
		return fmt.Sprintf("Landlock (ABI %d) with your user id", l.abi)
	}
	return fmt.Sprintf("Landlock (ABI %d) with other user ids", l.abi)
}

// landlockABI returns the version of Landlock that this process can use.
func landlockABI() (int, error) {
	abi, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	switch errno {
	case 0:
		return int(abi), nil
	case unix.EOPNOTSUPP:
		return 0, errors.New("this kernel has Landlock switched off: add landlock to its boot parameter lsm=")
	}
	return 0, fmt.Errorf("this machine has no Landlock (%w): it needs Linux 5.13, no gVisor, and a seccomp profile that allows the calls landlock_*", errno)
}

// startLandlock prepares sandboxes under Landlock, and tries one.
func (h *Host) startLandlock(ctx context.Context, o LandlockOptions) error {
	abi, err := landlockABI()
	if err != nil {
		return err
	}
	l := &landlock{abi: min(abi, cmp.Or(o.MaxABI, abi)), program: "/proc/self/exe", job: h.Job}
	h.landlock = l
	l.filter, l.calls, err = landlockFilter()
	if err != nil {
		return err
	}
	if !o.SameUser {
		l.users = spareUsers()
	}
	if l.users.size > 0 {
		l.program, err = supervisor.Executable()
		if err != nil {
			return err
		}
	}
	l.dir, err = filepath.EvalSymlinks(h.jobDir)
	if err != nil {
		return err
	}
	l.job.Hide(h.Dir)
	// The path of a socket has at most 107 bytes, and Python's multiprocessing needs 32 of them below TMPDIR.
	if len(l.dir+"/123456789/tmp")+32 > 107 {
		l.shortDir, err = h.TempDir()
		if err != nil {
			return err
		}
	}
	h.removeStaleJobs(os.RemoveAll)
	return h.probeLandlock(ctx)
}

// probeLandlock tries the wall and the broker, so that an unfit machine fails at the start and not in a rollout.
func (h *Host) probeLandlock(ctx context.Context) error {
	box, err := h.Open(ctx, Spec{})
	if err != nil {
		return err
	}
	defer box.Close()
	// The broker does not redirect a path in /proc, so only Landlock can refuse the last.
	const script = `echo >/tmp/a && ! true >>/proc/self/comm`
	r, err := box.Run(ctx, Cmd{Args: []string{"/bin/sh", "-c", script}})
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("a trial fails: %s. The init process must be allowed to read the memory of its children: kernel.yama.ptrace_scope must be 0 or 1, and seccomp must allow process_vm_readv", strings.TrimSpace(string(r.Output)))
	}
	return err
}

// startUnderLandlock starts the init process as a child of the job, and returns the stream to it.
func (b *Box) startUnderLandlock(setup *initproc.Setup) (_ io.ReadWriteCloser, err error) {
	l := b.host.landlock
	if b.spec.From != "" || !b.spec.Image.IsSystem() {
		return nil, errors.New("a sandbox under Landlock has no image and no snapshots")
	}
	setup.Filter = l.filter
	setup.Landlock, err = b.describeLandlock()
	if err != nil {
		return nil, err
	}
	p := &exec.Cmd{
		Path: l.program,
		Args: []string{"focus", initproc.LandlockArgument},
		// It gets no variable of the job. The broker and the reaper each wait in a system call, and so hold one of
		// the three threads for Go code. A signal for preemption could be sent through the seccomp filter while the
		// broker is stopped for the garbage collector.
		Env: []string{"GOGC=25", "GOMAXPROCS=3", "GODEBUG=asyncpreemptoff=1"},
		Dir: "/",
		// Ctrl-C must not reach it, and no group of its commands may have a process from outside.
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	releaseUser, err := l.users.take(p.SysProcAttr)
	if err != nil {
		return nil, err
	}
	stream, err := startWithSocket(p)
	if err != nil {
		releaseUser()
		return nil, err
	}
	mark := setup.Landlock.Mark
	b.stop = func() (killedFromOutside bool, err error) {
		defer releaseUser()
		_ = stream.CloseWrite() // this ends the init process
		timer := time.AfterFunc(stopTimeout, func() { _ = p.Process.Kill() })
		defer timer.Stop()
		if p.Wait() != nil {
			initproc.EndMarked(mark)
		}
		_ = b.removeFolder() // it is tried again with the host
		// Only a crash can be the doing of a command: none can signal the init process, or close its input.
		return p.ProcessState.ExitCode() != panicStatus, nil
	}
	return stream, nil
}

// startWithSocket starts a process whose input and output are the other end of the socket that it returns.
func startWithSocket(p *exec.Cmd) (*net.UnixConn, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("make a socket for a sandbox: %w", err)
	}
	ours := os.NewFile(uintptr(fds[0]), "sandbox")
	theirs := os.NewFile(uintptr(fds[1]), "sandbox")
	defer func() { _ = errors.Join(ours.Close(), theirs.Close()) }() // both have been copied
	stream, err := net.FileConn(ours)
	if err != nil {
		return nil, err
	}
	p.Stdin = theirs
	p.Stdout = theirs
	if err := p.Start(); err != nil {
		return nil, errors.Join(err, stream.Close())
	}
	return stream.(*net.UnixConn), nil
}

// folder returns the real path of the files of a sandbox under Landlock.
func (b *Box) folder() string {
	return filepath.Join(b.host.landlock.dir, strconv.FormatUint(b.id, 10))
}

// shortTemp returns the path of the link to its TMPDIR.
func (b *Box) shortTemp() string {
	return filepath.Join(b.host.landlock.shortDir, strconv.FormatUint(b.id, 10))
}

// describeLandlock returns what the init process must know, and makes the links that belong to the sandbox.
func (b *Box) describeLandlock() (*initproc.Landlock, error) {
	l := b.host.landlock
	mounts, err := b.spec.readOnlyMounts()
	if err != nil {
		return nil, err
	}
	d := &initproc.Landlock{
		ABI: l.abi, Calls: l.calls, OwnUser: l.users.size > 0,
		Dir: b.folder(), Temp: b.folder() + "/tmp",
		Shown: append(supervisor.SystemPaths(), mounts...),
		Mark:  1<<62 | rand.Uint64N(1<<62),
	}
	private := l.job.hidden()
	for _, pattern := range private {
		matches, _ := filepath.Glob(pattern) // a name that is no pattern stands for itself
		private = append(private, matches...)
	}
	private = realPaths(private)
	for _, path := range realPaths(d.Shown) {
		addRules(d, path, private)
	}
	if l.shortDir != "" {
		// The broker takes this path into the folder of the sandbox, and the link leads the kernel to the same place.
		d.Temp = b.shortTemp()
		if err := os.Symlink(d.Dir+d.Temp, d.Temp); err != nil {
			return nil, err
		}
	}
	return d, os.Symlink(strconv.FormatUint(d.Mark, 10), d.Dir+markSuffix)
}

// realPaths returns the real paths of those that exist, each once.
func realPaths(paths []string) (real []string) {
	for _, path := range paths {
		path, _ = filepath.Abs(path) // without a working folder, the next step fails
		if resolved, err := filepath.EvalSymlinks(path); err == nil && !slices.Contains(real, resolved) {
			real = append(real, resolved)
		}
	}
	return real
}

// addRules lets a sandbox read all below a real path but the private paths, such as a task file in site-packages.
// Landlock has no rule that forbids, so a folder with a private path gets a rule for each other entry.
func addRules(d *initproc.Landlock, path string, private []string) {
	if slices.Contains(private, path) {
		return
	}
	if !slices.ContainsFunc(private, func(p string) bool { return strings.HasPrefix(p, path+"/") }) {
		d.Readable = append(d.Readable, path)
		return
	}
	d.Listable = append(d.Listable, path) // Python lists a folder to import from it
	entries, _ := os.ReadDir(path)        // what cannot be listed stays closed
	for _, e := range entries {
		// A rule for a link would be one for its target, which can be private.
		if e.Type()&fs.ModeSymlink == 0 {
			addRules(d, filepath.Join(path, e.Name()), private)
		}
	}
}

// checkFolder returns [ErrEnded] if the sandbox has written too much.
func (b *Box) checkFolder() error {
	err := snapshot.Check(b.folder(), b.spec.Disk)
	if errors.Is(err, fs.ErrPermission) {
		// A command with the job's user id has closed a folder. With namespaces it is root, whom no mode stops.
		unlock(b.folder())
		err = snapshot.Check(b.folder(), b.spec.Disk)
	}
	select {
	case <-b.ended:
		return b.endErr
	default:
	}
	switch {
	case errors.Is(err, fs.ErrPermission):
		// It closes the folder again and again, so it could hide any amount there.
		return b.end(fmt.Errorf("%w: its files cannot be measured", ErrEnded))
	case errors.Is(err, fs.ErrNotExist):
		return b.end(nil) // the folder is removed only at the end
	}
	return b.blameSupervisorError(err)
}

// unlock lets the owner list and change a folder and all folders in it. It follows no link out of it.
func unlock(dir string) {
	_ = os.Chmod(dir, 0o700) // the caller sees what stays closed
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer func() { _ = root.Close() }() // it was only read
	_ = fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return nil
		}
		if info, err := root.Lstat(name); err == nil && info.Mode()&0o700 != 0o700 {
			_ = root.Chmod(name, info.Mode().Perm()|0o700)
		}
		return nil
	})
}

func (b *Box) removeFolder() error {
	if b.host.landlock.shortDir != "" {
		_ = os.Remove(b.shortTemp()) // it is also removed with the host
	}
	return removeWithMark(b.folder())
}

// removeWithMark removes the folder of a sandbox whose processes have ended.
func removeWithMark(dir string) error {
	if os.RemoveAll(dir) != nil {
		unlock(dir)
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	return os.Remove(dir + markSuffix)
}

// removeMarked ends and removes what sandboxes under Landlock have left in the folder of a job. Processes are left
// only if the job and an init process were killed at once.
func removeMarked(jobDir string) (err error) {
	entries, _ := os.ReadDir(jobDir) // it may be gone
	for _, e := range entries {
		name, isMark := strings.CutSuffix(e.Name(), markSuffix)
		if !isMark {
			continue
		}
		text, _ := os.Readlink(filepath.Join(jobDir, e.Name()))
		if mark, _ := strconv.ParseUint(text, 10, 64); mark>>62 == 1 {
			initproc.EndMarked(mark)
		}
		err = errors.Join(err, removeWithMark(filepath.Join(jobDir, name)))
	}
	return err
}
