package supervisor

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"focus/internal/sandbox/internal/cgroup"
	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/snapshot"
	"focus/internal/sandbox/internal/wire"
)

// streamsFD is the file descriptor of the socket over which the stream of each sandbox comes.
const streamsFD = 3

// spareThreads is how many idle threads the supervisor keeps for a time when the host allows no more.
const spareThreads = 8

func init() {
	if len(os.Args) == 3 && os.Args[1] == probeArgument {
		probeInside(os.Args[2])
		os.Exit(0)
	}
	if len(os.Args) < 2 || os.Args[1] != argument {
		return
	}
	if len(os.Args) > 2 {
		// newuidmap writes the map after the start, and only a new program gets the rights of root.
		_, _ = os.Stdin.Read(make([]byte, 1)) // at an error there is no map, and the set-up fails
		err := syscall.Exec(self, os.Args[:2], os.Environ())
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	syscall.CloseOnExec(streamsFD)
	srv := &server{earlyStreams: map[uint64]*os.File{}, boxes: map[uint64]*box{}, skeletons: map[string]*skeleton{}, deletions: map[string]string{}}
	wire.Serve(map[string]wire.Handler{
		opSetUp:     wire.Handle(srv.setUp),
		opOpen:      wire.Handle(srv.open),
		opCheck:     wire.Handle(srv.check),
		opSave:      wire.Handle(srv.save),
		opDiff:      wire.Handle(srv.diff),
		opSums:      wire.Handle(srv.sums),
		opStop:      wire.Handle(srv.stop),
		opRemoveAll: wire.Handle(srv.removeAll),
		opUnpack:    wire.Handle(srv.unpack),
	})
	srv.removeCgroups()
	os.Exit(0)
}

type none = struct{}

// server is the state of the supervisor process.
type server struct {
	setup
	program string
	// uids and gids are the maps of a sandbox.
	uids, gids idMap
	sparseDisk *sparseDisk

	// receiving guards earlyStreams, which were received while the stream of another sandbox was awaited.
	receiving    sync.Mutex
	earlyStreams map[uint64]*os.File

	mu        sync.Mutex
	boxes     map[uint64]*box
	skeletons map[string]*skeleton
	// deletions has the layers that were made from lists of deletions, by the layers that have these lists.
	deletions map[string]string
}

// box is a sandbox that runs.
type box struct {
	dir     string
	process *os.Process
	cgroup  cgroup.Group
	mu      sync.Mutex // one snapshot at a time
	files   snapshot.Folder
}

func (srv *server) setUp(s setup, _ []byte) (_ none, _ []byte, err error) {
	srv.setup = s
	// Files of images and snapshots must get exactly their modes.
	syscall.Umask(0)
	// No later mount of the host may appear in a sandbox, and none of a sandbox on the host.
	if err := makeMountsPrivate(); err != nil {
		return none{}, nil, fmt.Errorf("make the mounts private: %w", err)
	}
	// The maps of ids are written to /proc/PID, with a process id of this namespace.
	if err := mountProc(); err != nil {
		return none{}, nil, fmt.Errorf("mount /proc: %w", err)
	}
	// The maps leave out the id with which the supervisor of a root job reaches the job's files.
	srv.uids = passOn(s.IDs, readIDMap("/proc/self/uid_map"))
	srv.gids = passOn(s.IDs, readIDMap("/proc/self/gid_map"))
	if err := srv.openScratch(); err != nil {
		return none{}, nil, err
	}
	srv.program, err = executable()
	return none{}, nil, errors.Join(err, srv.Cgroups.OpenRoot())
}

// executable returns a path of this program that a user who does not own it can start.
func executable() (string, error) {
	info, err := os.Stat(self)
	if err != nil || info.Mode()&0o005 == 0o005 {
		return self, err
	}
	// Root of a sandbox can be another user on the host, who may not run the file. So it runs a copy in memory.
	content, err := os.ReadFile(self)
	if err != nil {
		return "", err
	}
	fd, err := unix.MemfdCreate("focus", unix.MFD_CLOEXEC)
	if err != nil {
		return "", err
	}
	written := os.NewFile(uintptr(fd), "focus")
	_, err = written.Write(content)
	// The copy stays open for reading until the supervisor ends.
	fd, openErr := unix.Open(fmt.Sprint("/proc/self/fd/", fd), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	return fmt.Sprint("/proc/self/fd/", fd), errors.Join(err, openErr, written.Close())
}

// streamOf returns the stream that focus has sent for a box, before it asked for the box.
func (srv *server) streamOf(id uint64) (*os.File, error) {
	srv.receiving.Lock()
	defer srv.receiving.Unlock()
	for srv.earlyStreams[id] == nil {
		name := make([]byte, 8)
		control := make([]byte, unix.CmsgSpace(4))
		_, n, _, _, err := unix.Recvmsg(streamsFD, name, control, unix.MSG_CMSG_CLOEXEC)
		if err == unix.EINTR {
			continue
		}
		messages, parseErr := unix.ParseSocketControlMessage(control[:n])
		if err := errors.Join(err, parseErr); err != nil || len(messages) != 1 {
			return nil, fmt.Errorf("receive the stream of a sandbox; the limit of open files may be reached: %v", err)
		}
		fds, err := unix.ParseUnixRights(&messages[0])
		if err != nil {
			return nil, err
		}
		srv.earlyStreams[binary.BigEndian.Uint64(name)] = os.NewFile(uintptr(fds[0]), "stream")
	}
	defer delete(srv.earlyStreams, id)
	return srv.earlyStreams[id], nil
}

func (srv *server) open(spec Box, _ []byte) (_ none, _ []byte, err error) {
	stream, err := srv.streamOf(spec.ID)
	if err != nil {
		return none{}, nil, err
	}
	defer func() { _ = stream.Close() }() // the init process has its own
	b := &box{dir: filepath.Join(srv.Scratch.Dir, strconv.FormatUint(spec.ID, 10))}
	b.files = snapshot.Folder{
		Root:    filepath.Join(b.dir, "upper"),
		PackDir: filepath.Join(srv.Dir, fmt.Sprint("packs", spec.ID)), // snapshots have hard links to its files
		Limit:   spec.Disk,
		Base:    strings.Join(spec.Layers, ":"),
	}
	b.cgroup = srv.Cgroups.Child(filepath.Base(b.dir))
	if spec.FewThreads {
		// Each start uses up a thread, and focus asks for one only while the host has room for some.
		initproc.ReserveThreads(spareThreads)
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread gets mounts of its own, and ends with them
		started <- srv.start(b, spec, stream)
	}()
	if err := <-started; err != nil {
		err = errors.Join(err, b.removeFiles(), b.cgroup.Remove())
		// After lost writes the sparse file is read-only, and that is the cause of all else.
		return none{}, nil, cmp.Or(srv.sparseDisk.flush(), err)
	}
	srv.mu.Lock()
	defer srv.mu.Unlock()
	srv.boxes[spec.ID] = b
	return none{}, nil, nil
}

// start mounts the files of a sandbox and starts its init process. It needs a thread of its own.
func (srv *server) start(b *box, spec Box, stream *os.File) (err error) {
	if err := srv.mount(b, spec); err != nil {
		return err
	}
	// With a user namespace of its own, a sandbox has no rights over the mounts that were made here, so it cannot
	// make them writable. The other namespaces hide the processes, the network, the shared memory, the name and
	// the cgroups of the host and of other sandboxes.
	const namespaces = unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS | unix.CLONE_NEWCGROUP
	attr := &os.ProcAttr{
		// It gets no variable of the host. These two keep it small.
		Env:   []string{"GOGC=25", "GOMAXPROCS=1"},
		Files: []*os.File{stream, stream, nil},
		Sys: &syscall.SysProcAttr{
			Cloneflags:                 namespaces,
			UidMappings:                srv.uids,
			GidMappings:                srv.gids,
			GidMappingsEnableSetgroups: srv.IDs > 1,
			Setpgid:                    true,
		},
	}
	done, err := b.cgroup.Prepare(attr, spec.Memory, spec.Processes)
	defer done()
	if err != nil {
		return fmt.Errorf("make a cgroup: %w", err)
	}
	b.process, err = os.StartProcess(srv.program, []string{"focus", initproc.Argument}, attr)
	if err != nil {
		return fmt.Errorf("make the namespaces: %w", err)
	}
	return nil
}

// removeCgroups is the supervisor's last work, also after a kill of the job. A cgroup must be empty to be removed.
func (srv *server) removeCgroups() {
	// Anywhere else, the next line would kill all processes of the user.
	if os.Getpid() != 1 {
		return
	}
	_ = syscall.Kill(-1, syscall.SIGKILL) // for process 1, that is its own namespace
	for {
		if _, err := syscall.Wait4(-1, nil, syscall.WALL, nil); err == syscall.ECHILD {
			break
		}
	}
	_ = srv.Cgroups.Remove() // the next start tries again
}

func (srv *server) box(id uint64) (*box, error) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if b := srv.boxes[id]; b != nil {
		return b, nil
	}
	return nil, ErrClosed
}

// check measures the files of a sandbox.
func (srv *server) check(id uint64, _ []byte) (none, []byte, error) {
	b, err := srv.box(id)
	if err != nil {
		return none{}, nil, err
	}
	if err := snapshot.Check(b.files.Root, b.files.Limit); err != nil {
		return none{}, nil, err
	}
	return none{}, nil, srv.sparseDisk.flush()
}

func (srv *server) save(s Save, _ []byte) (changes []Change, _ []byte, err error) {
	b, err := srv.box(s.ID)
	if err != nil {
		return nil, nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.InUse {
		changes, err = b.files.SaveInUse(s.Dir, s.Diffs)
	} else {
		changes, err = b.files.Save(s.Dir, s.Diffs)
	}
	return changes, nil, err
}

func (srv *server) diff(c Compare, _ []byte) ([]Change, []byte, error) {
	b, err := srv.box(c.ID)
	if err != nil {
		return nil, nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	changes, err := b.files.Diff(c.Diffs)
	return changes, nil, err
}

func (srv *server) sums(id uint64, _ []byte) (none, []byte, error) {
	b, err := srv.box(id)
	if err != nil {
		return none{}, nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	sums, err := b.files.Sums()
	var list []byte
	for path, sum := range sums {
		list = fmt.Appendf(list, "%s %s\x00", sum, path)
	}
	if len(list) > wire.MaxData {
		return none{}, nil, ErrTooMany
	}
	return none{}, list, err
}

// stop ends the init process if it still runs. Its namespace is empty when the wait returns.
func (srv *server) stop(id uint64, _ []byte) (stopped Stopped, _ []byte, err error) {
	srv.mu.Lock()
	b := srv.boxes[id]
	delete(srv.boxes, id)
	srv.mu.Unlock()
	if b == nil {
		return stopped, nil, nil
	}
	_ = b.process.Kill() // a process that is ending keeps its status
	state, err := b.process.Wait()
	if err != nil {
		return stopped, nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	// The kernel also sends SIGKILL when the sandbox reaches its own limit of memory, as with shared memory
	// that belongs to no process. That is the model's doing. Any other SIGKILL has come from outside.
	gotSIGKILL := state.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL
	stopped.Killed = gotSIGKILL && !b.cgroup.HitOwnLimit()
	_ = b.cgroup.Remove() // it is tried again at the end
	return stopped, nil, b.removeFiles()
}

func (b *box) removeFiles() error {
	return errors.Join(os.RemoveAll(b.dir), os.RemoveAll(b.files.PackDir))
}

func (srv *server) removeAll(dir string, _ []byte) (none, []byte, error) {
	err := os.RemoveAll(dir)
	// A scratch folder that is a mount point stays. focus does not see that mount, so it can remove the folder.
	if failed, ok := errors.AsType[*fs.PathError](err); ok && srv.Scratch.Kind != InFolder && isWithin(failed.Path, srv.Scratch.Dir) {
		err = nil
	}
	return none{}, nil, err
}
