package supervisor

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"focus/internal/sandbox/internal/cgroup"
	"focus/internal/sandbox/internal/wire"
)

const self = "/proc/self/exe"

// Start starts a supervisor for the empty folder dir.
func Start(ctx context.Context, dir string, cgroups cgroup.Group) (*Client, error) {
	c, err := start(ctx, setup{Dir: dir, Cgroups: cgroups}, chooseMapping())
	var refused helperError
	if !errors.As(err, &refused) {
		return c, err
	}
	// newuidmap gains no rights in some places, as in a service with NoNewPrivileges. A user's own id needs none.
	c, err = start(ctx, setup{Dir: dir, Cgroups: cgroups}, ownAnd(nil, nil))
	if err == nil {
		c.Unmapped = refused
	}
	return c, err
}

func start(ctx context.Context, s setup, ids mapping) (c *Client, err error) {
	calls, theirCalls, err := pair(unix.SOCK_STREAM)
	if err != nil {
		return nil, err
	}
	sockets, theirSockets, err := pair(unix.SOCK_SEQPACKET)
	if err != nil {
		return nil, errors.Join(err, calls.Close(), theirCalls.Close())
	}
	var stderr bytes.Buffer
	p := &exec.Cmd{
		Path: self,
		Args: []string{"focus", argument},
		// It gets no variable of the job, such as an API key.
		Env:        []string{},
		Dir:        "/",
		Stdin:      theirCalls,
		Stdout:     theirCalls,
		Stderr:     &stderr,
		ExtraFiles: []*os.File{theirSockets},
		SysProcAttr: &syscall.SysProcAttr{
			// The user namespace lets an ordinary user mount. When process 1 of the PID namespace ends, the
			// kernel kills all sandboxes, and their mounts go with them.
			Cloneflags: unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID,
			// Ctrl-C must not reach it, and /dev/tty in a sandbox must not be the user's terminal.
			Setsid: true,
		},
	}
	ids.apply(p.SysProcAttr)
	if ids.helped {
		// With one more argument, the supervisor waits for a byte, which says that its maps are written.
		p.Args = append(p.Args, "wait")
	}
	err = inOwnMounts(func(ownMounts bool) (err error) {
		s.Scratch, err = chooseScratch(s.Dir, ownMounts)
		if err != nil {
			return err
		}
		if err := p.Start(); err != nil {
			return fmt.Errorf("make a user namespace: %w", err)
		}
		return nil
	})
	if err := errors.Join(err, theirCalls.Close(), theirSockets.Close()); err != nil {
		return nil, errors.Join(err, calls.Close(), sockets.Close())
	}
	s.IDs = ids.count
	if s.Scratch.Kind == InMemory {
		s.Cgroups = cgroup.Group{} // they would count files as memory
	}
	c = &Client{IDs: s.IDs, Scratch: s.Scratch, process: p, calls: wire.NewClient(calls), streams: sockets}
	c.send = func(id uint64) (io.ReadWriteCloser, error) { return send(sockets, id) }
	err = finishMapping(ids, p.Process.Pid, calls)
	if err == nil {
		err = c.setUp(ctx, s)
	}
	if err != nil {
		_ = c.Close() // err says more
		return nil, fmt.Errorf("%w %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return c, nil
}

// setUp makes the first call, and reads which ids of the host the supervisor has.
func (c *Client) setUp(ctx context.Context, s setup) error {
	if _, err := c.calls.Call(ctx, opSetUp, s, nil, nil); err != nil {
		return err
	}
	owners, err := os.ReadFile(fmt.Sprint("/proc/", c.process.Process.Pid, "/uid_map"))
	c.Owners = string(owners)
	return err
}

// pair returns two connected sockets. Closing ours ends a read.
func pair(kind int) (ours, theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("make a socket for a sandbox: %w", err)
	}
	_ = unix.SetNonblock(fds[0], true) // the descriptor is valid
	return os.NewFile(uintptr(fds[0]), "sandbox"), os.NewFile(uintptr(fds[1]), "sandbox"), nil
}

// send makes a stream, gives one end to the supervisor under an id, and returns the other.
func send(sockets *os.File, id uint64) (io.ReadWriteCloser, error) {
	raw, err := sockets.SyscallConn()
	if err != nil {
		return nil, err
	}
	ours, theirs, err := pair(unix.SOCK_STREAM)
	if err != nil {
		return nil, err
	}
	waitErr := raw.Write(func(fd uintptr) bool {
		err = unix.Sendmsg(int(fd), binary.BigEndian.AppendUint64(nil, id), unix.UnixRights(int(theirs.Fd())), nil, unix.MSG_NOSIGNAL)
		return err != unix.EAGAIN
	})
	if err := errors.Join(err, waitErr, theirs.Close()); err != nil {
		return nil, errors.Join(fmt.Errorf("reach the supervisor of the sandboxes: %w", err), ours.Close())
	}
	return ours, nil
}

// finishMapping has the maps of a supervisor written that waits for them, and then lets it go on.
func finishMapping(ids mapping, pid int, input io.Writer) error {
	if !ids.helped {
		return nil
	}
	if err := writeMap("newuidmap", pid, ids.uids); err != nil {
		return err
	}
	if err := writeMap("newgidmap", pid, ids.gids); err != nil {
		return err
	}
	_, err := input.Write([]byte{0})
	return err
}
