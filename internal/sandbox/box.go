package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"focus/internal/fault/blame"
	"focus/internal/sandbox/internal/harbor"
	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/shortage"
	"focus/internal/sandbox/internal/supervisor"
	"focus/internal/sandbox/internal/wire"
)

// Errors that callers decide by.
var (
	// ErrEnded says that what ran in the sandbox has ended it: by writing too much, or by breaking the init process.
	ErrEnded = errors.New("the sandbox has ended")
	// ErrRefused says that a program could not be started, or a file not be read or written. After the model
	// has acted it may be the cause, as when it has removed bash.
	ErrRefused = errors.New("in the sandbox")
	// ErrNotExist and ErrTooLarge are kinds of ErrRefused, from [Box.Get].
	ErrNotExist error = initproc.ErrNotExist
	ErrTooLarge error = initproc.ErrTooLarge
	// ErrTooMany says that [Box.Sums] cannot list the changes.
	ErrTooMany error = supervisor.ErrTooMany
	// ErrLost says that a snapshot is missing or cannot be trusted.
	ErrLost error = supervisor.ErrLost
)

// Limits are the resource limits of one sandbox. A field that is 0 has its default.
type Limits struct {
	// Memory is in bytes, for all processes together. Default 4 GiB, at least 128 MiB.
	Memory int64
	// Disk is the bytes that may be written. Default 4 GiB.
	Disk int64
	// Processes counts threads too. Default 512.
	Processes int
	// CPUs is the number of cores by which the time of a command is counted, and can be a fraction. Commands see that
	// many, rounded up, if the machine has them. Default: time is counted for one core, and they see all.
	CPUs float64
}

// withDefaults fills the limits that are 0, and raises those under which no sandbox could work.
func (l Limits) withDefaults(defaults Limits) Limits {
	const gib = 1 << 30
	return Limits{
		Memory:    max(cmp.Or(l.Memory, defaults.Memory, 4*gib), gib/8),
		Disk:      cmp.Or(l.Disk, defaults.Disk, 4*gib),
		Processes: max(cmp.Or(l.Processes, defaults.Processes, 512), 32),
		CPUs:      cmp.Or(l.CPUs, defaults.CPUs),
	}
}

// Spec describes a sandbox.
type Spec struct {
	Image Image
	// ReadOnlyMounts has absolute paths of the host, which the sandbox can read under the same name.
	ReadOnlyMounts []string
	// From is the name of a snapshot of a sandbox with the same image. Empty: it starts with the image alone.
	From string
	// Networks is for a rented sandbox. It has the network at the start, the model's network, and the networks of other
	// phases. Default: none, if the provider can do that.
	Networks []Network
	Limits
}

// Box is a sandbox. It is safe for concurrent use.
type Box struct {
	host   *Host
	id     uint64
	spec   Spec
	client connection
	// rented is the client of a rented sandbox, and else nil.
	rented *harbor.Sandbox
	// defaults are what the init process has reported. They are empty for a sandbox of namespaces.
	defaults initproc.Defaults
	// stop ends the init process, and reports whether something outside had ended it.
	stop func() (killedFromOutside bool, err error)
	// tracker knows whether a shortage of the host has hit the sandbox.
	tracker *shortage.Tracker
	// ranCommand is set from the first command on.
	ranCommand atomic.Bool
	// diskWatcher owns the goroutine that measures the files, and commandStarted wakes that.
	diskWatcher    sync.WaitGroup
	commandStarted chan struct{}
	// commands counts those that run on the cores from firstCore on. The host's lock guards both.
	commands, firstCore int

	// links has the open links, the newest last.
	linksMu sync.Mutex
	links   []*Link

	endOnce sync.Once
	// ended is closed when the box has ended, for the reason in endErr.
	ended  chan struct{}
	endErr error
}

// Open starts a sandbox.
func (h *Host) Open(ctx context.Context, s Spec) (*Box, error) {
	if h.isolation == Rented {
		return h.openRented(ctx, s)
	}
	s.Limits = s.withDefaults(h.Limits)
	b := &Box{host: h, id: h.lastID.Add(1), spec: s, commandStarted: make(chan struct{}, 1), ended: make(chan struct{})}
	setup := initproc.Setup{Memory: uint64(s.Memory), FileSize: uint64(s.Disk), Processes: uint64(s.Processes), CPUs: s.CPUs, Cgroup: h.Cgroups()}
	b.tracker = h.watch.Track()
	if err := b.tracker.Starting(); err != nil {
		return nil, err
	}
	stream, err := b.startInit(ctx, &setup)
	if err != nil {
		defer b.tracker.Close()
		return nil, b.explainStart(ctx, fmt.Errorf("start a sandbox: %w", err))
	}
	b.trackStart()
	b.client = wire.NewClient(stream)
	if h.isolation == Namespaces || h.isolation == Landlock {
		b.diskWatcher.Go(b.watchDisk)
	}
	h.mu.Lock()
	h.boxes[b] = struct{}{}
	h.mu.Unlock()
	if _, err := b.call(ctx, initproc.OpSetUp, setup, nil, &b.defaults); err != nil {
		defer b.Close()
		if blame.IsShortage(err) {
			return nil, err
		}
		// No model has acted yet, so this is the infrastructure's fault. The verb %v drops ErrRefused,
		// for which a caller could blame the model.
		return nil, cmp.Or(ctx.Err(), b.explainStart(ctx, fmt.Errorf("start a sandbox: %v", err)))
	}
	if err := b.checkIsolated(ctx); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// readOnlyMounts returns the paths of the host that the sandbox can read, sorted.
func (s Spec) readOnlyMounts() ([]string, error) {
	all := slices.Concat(s.Image.ReadOnlyMounts, s.ReadOnlyMounts)
	for i, path := range all {
		all[i] = filepath.Clean(path)
		if !filepath.IsAbs(path) || all[i] == "/" {
			return nil, fmt.Errorf("%s cannot be mounted in a sandbox: it must be an absolute path, and not /", path)
		}
	}
	// A folder must come before the paths in it, which then need no mount of their own.
	slices.Sort(all)
	return slices.Compact(all), nil
}

// startNamespaces lets the supervisor start the sandbox, and returns the stream to its init process.
func (b *Box) startNamespaces(ctx context.Context) (_ io.ReadWriteCloser, err error) {
	files := supervisor.Box{ID: b.id, Disk: b.spec.Disk, Memory: b.spec.Memory, Processes: int64(b.spec.Processes), FewThreads: b.host.fewThreads}
	files.ReadOnlyMounts, err = b.spec.readOnlyMounts()
	if err != nil {
		return nil, err
	}
	if b.spec.From != "" {
		files.From = b.host.snapshot(b.spec.From)
	}
	release := func() {}
	if image := b.spec.Image; image.cached != nil {
		files.Folders = image.folders()
		files.Layers, release, err = image.cached.Hold(ctx)
		if err != nil {
			return nil, err
		}
	} else if image.Name != "" {
		return nil, fmt.Errorf("the image %s was not pulled", image.Name)
	}
	b.stop = func() (bool, error) {
		defer release()
		stopped, err := b.host.supervisor.Stop(b.id)
		return stopped.Killed, err
	}
	stream, err := b.host.supervisor.Open(files)
	if err != nil {
		release()
	}
	return stream, err
}

// call sends a request to the init process, and decides who has caused an error.
func (b *Box) call(ctx context.Context, op string, request any, data []byte, result any) ([]byte, error) {
	out, err := b.client.Call(ctx, op, request, data, result)
	switch {
	case errors.As(err, new(*wire.Error)):
		// The init process lives and has refused. The model can be the cause, as when it has removed bash.
		// But a write or a start also fails when the host has no disk or memory left, so that is checked first.
		if op == initproc.OpPut || op == initproc.OpMove || op == initproc.OpStart {
			if err := b.checkResources(ctx); err != nil {
				return nil, err
			}
			if short := b.explainRefusal(op, err); short != nil {
				return nil, short
			}
		}
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	case errors.Is(err, wire.ErrClosed):
		// The init process has gone. Only the way in which it ended tells who is to blame.
		return nil, b.end(nil)
	}
	return out, err
}

// end ends the box, and returns why it has ended. reason is nil if the init process has gone by itself.
// The first reason stays, so all callers blame the same party.
func (b *Box) end(reason error) error {
	b.endOnce.Do(func() {
		defer close(b.ended)
		defer b.tracker.Close()
		if reason == nil {
			// The init process also crashes if it gets no thread. The counters go with its cgroup, so they are read first.
			reason = b.tracker.Explain()
		}
		killedFromOutside, err := b.stop()
		b.client.Close()
		switch {
		case reason != nil:
			// focus has ended the box itself, as for too many files, and the caller knows why.
			b.endErr = reason
		case err != nil:
			// The supervisor or the container's runtime has failed. The model reaches neither.
			b.endErr = fmt.Errorf("the sandbox is lost: %w", err)
		case killedFromOutside || !b.ranCommand.Load():
			// No process in a sandbox can send SIGKILL to its init process, and before the first command the
			// model has done nothing. So the host is the cause, such as its out-of-memory killer. This must not
			// be ErrEnded: a right solution would get the reward 0.
			b.endErr = errors.New("the sandbox is lost: its first process was ended from outside, as when the host has no memory left")
		default:
			// The init process has crashed, or was killed for the sandbox's own limit of memory, after a command.
			// That counts against the model. Otherwise a policy could escape a bad reward by breaking its sandbox.
			b.endErr = fmt.Errorf("%w: its first process broke", ErrEnded)
		}
	})
	return b.endErr
}

// Close ends the sandbox and removes its files. Its snapshots stay.
func (b *Box) Close() {
	_ = b.end(errors.New("the sandbox is closed")) // files that stay are removed with the host
	b.closeLinks()
	b.diskWatcher.Wait()
	b.host.mu.Lock()
	defer b.host.mu.Unlock()
	delete(b.host.boxes, b)
}

// Busy reports whether a process lives in the sandbox. It ends a bash of [Box.Shell] that is the only one.
func (b *Box) Busy(ctx context.Context) (busy bool, err error) {
	err = b.lookAtProcesses(ctx, initproc.OpBusy, &busy, func() bool { return !busy })
	return busy, err
}

// Live returns the ids of the processes in the sandbox.
func (b *Box) Live(ctx context.Context) (ids []string, err error) {
	err = b.lookAtProcesses(ctx, initproc.OpLive, &ids, func() bool { return len(ids) == 0 })
	return ids, err
}

// KillAll ends all processes in the sandbox.
func (b *Box) KillAll(ctx context.Context) error {
	return b.lookAtProcesses(ctx, initproc.OpKill, nil, func() bool { return true })
}
