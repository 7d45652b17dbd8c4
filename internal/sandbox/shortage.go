package sandbox

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"strconv"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/shortage"
	"focus/internal/sandbox/internal/supervisor"
	"focus/internal/sandbox/internal/wire"
)

// Cores returns the cores of the job's container, or else the cores of its machine.
func Cores() int { return shortage.ReadCapacity().Cores }

// NewMeter returns a meter of what this process and all below it take of the machine.
func NewMeter() *shortage.Meter { return shortage.NewMeter("/") }

// Fitting returns n, or fewer if the memory of the job's container is too small for n sandboxes at work.
func Fitting(n int) int { return fitting(n, shortage.ReadCapacity().Memory) }

func fitting(n int, memory int64) int {
	return int(max(1, min(int64(n), memory/shortage.MemoryOfOne)))
}

// startWatch begins to watch this machine for shortages, if the sandboxes run on it, and warns of those that it cannot see.
func (h *Host) startWatch() {
	if h.isolation == Namespaces || h.isolation == Landlock {
		h.watch = shortage.New(h.jobDir, h.scratchPath(), h.cgroups)
		const smallLimit = 8192
		if limit := h.watch.ProcessLimit(); limit <= smallLimit {
			h.fewThreads = true
			initproc.ReserveThreads(min(runtime.GOMAXPROCS(0)+16, int(limit/16)))
		}
	}
	h.Warnings.Or(h.Notice).WarnEach(notice.SandboxHost, h.Problems()...)
}

func (h *Host) scratchPath() string {
	if h.isolation != Namespaces {
		return ""
	}
	return h.supervisor.ScratchPath()
}

// Problems says which shortages of the host cannot be seen, and which limits of a sandbox the host can never give.
// [New] has given them as warnings.
func (h *Host) Problems() []string {
	if h.isolation == Rented {
		return h.rentedWarnings()
	}
	if h.isolation == Container {
		return []string{"focus cannot tell when the machine of sandbox.command runs out of memory, disk or processes. " +
			"A right rollout can then get a low reward, so leave room for all sandboxes"}
	}
	l := h.Limits.withDefaults(Limits{})
	return h.watch.Warnings(l.Memory, l.Disk, int64(l.Processes))
}

// AsShortage returns a shortage of the host if an error of [New] names one, and else nil.
func (c Config) AsShortage(err error) error { return shortage.Named(err, cmp.Or(c.Dir, "sandbox.dir")) }

// trackStart tells the tracker that the init process runs.
func (b *Box) trackStart() {
	b.tracker.Started(b.host.cgroups.Child(strconv.FormatUint(b.id, 10)))
}

// explainStart returns the shortage that has kept the sandbox from starting, or else err.
func (b *Box) explainStart(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return err
	}
	if errors.Is(err, supervisor.ErrDiskLost) {
		return blame.Shortage(err)
	}
	if short := b.tracker.ExplainOwn(err); short != nil {
		return short
	}
	// A shortage can end the supervisor too. Then no sandbox starts any more, and the job must stop for that reason.
	last := b.host.watch.Last()
	if last != nil && b.host.isolation == Namespaces && errors.Is(b.host.supervisor.Check(ctx, 0), wire.ErrClosed) {
		return last
	}
	return err
}

// endIfShort ends the sandbox for a shortage, which can be nil. Its files and processes may be damaged, so all
// later calls must fail too, and others get what it holds.
func (b *Box) endIfShort(short error) error {
	if short == nil {
		return nil
	}
	return b.end(short)
}

// CheckHost returns a [blame.Shortage] if one may have hit the sandbox. [Process.Wait] does that itself, so this
// is for a caller that draws a conclusion from a command without waiting for it.
func (b *Box) CheckHost() error { return b.endIfShort(b.tracker.Explain()) }

// explainRefusal returns the shortage for which the init process has refused a call, or nil.
func (b *Box) explainRefusal(op string, refusal error) error {
	if op == initproc.OpStart {
		// Its text proves nothing: a start also fails at the sandbox's own limit of processes.
		return b.CheckHost()
	}
	return b.endIfShort(b.tracker.ExplainOwn(refusal))
}

// checkOutcome returns a shortage that may have changed the result of a command.
func (b *Box) checkOutcome(r Result) error {
	o := shortage.Outcome{Failed: r.Code != 0, TimedOut: r.Limit == LimitTime, Output: r.Output}
	switch {
	case r.Limit == LimitMemory && !b.host.Cgroups():
		// The init process has measured that. With a cgroup it sees only that the kernel has killed, and not why.
		o.Exceeded = shortage.Memory
	case r.Limit == LimitProcesses:
		o.Exceeded = shortage.Processes
	case r.Limit == LimitDisk:
		o.Exceeded = shortage.Disk
	}
	return b.endIfShort(b.tracker.End(o))
}

// lookAtProcesses makes a call about the processes of the sandbox. A server that the host has ended between two
// commands must not look like one that the model has failed to start, so that is an error.
func (b *Box) lookAtProcesses(ctx context.Context, op string, result any, idle func() bool) (err error) {
	short := b.tracker.Between(func() bool {
		_, err = b.call(ctx, op, struct{}{}, nil, result)
		return err == nil && idle()
	})
	return cmp.Or(err, b.endIfShort(short))
}

// checkBackground returns a shortage that has hit a process since the last command.
func (b *Box) checkBackground() error {
	return b.endIfShort(b.tracker.Between(func() bool { return false }))
}

// watchImage calls get, and replaces an error that a shortage can have caused. A build that has failed for the
// host's memory must not leave its task out.
func (h *Host) watchImage(get func() (Image, error)) (Image, error) {
	t := h.watch.Track()
	defer t.Close()
	if err := t.Begin(); err != nil {
		return Image{}, err
	}
	image, err := get()
	if err != nil {
		err = cmp.Or(t.ExplainOwn(err), err)
	}
	return image, err
}
