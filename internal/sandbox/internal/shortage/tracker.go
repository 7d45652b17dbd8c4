package shortage

import (
	"bytes"

	"focus/internal/sandbox/internal/cgroup"
)

// threadsOfAStart is the room that the start of a sandbox needs in the table of processes.
const threadsOfAStart = 12

// Tracker follows one sandbox. It is safe for concurrent use. Each error of its methods is a [blame.Shortage].
// A nil Tracker sees nothing.
type Tracker struct {
	watch *Watch

	// The lock of the watch guards the rest. ooms is nil unless the sandbox has a cgroup.
	group cgroup.Group
	ooms  *cgroup.OOMs
	// starting says that the sandbox is being opened, and active that it may have processes.
	starting, active, closed bool
	// running counts the commands that have not ended, and begun all.
	running, begun int
	// base and groupBase are the counts at a time when the sandbox was unharmed.
	base      counts
	groupBase groupCounts
	// doubts is a copy of the watch's doubts from the same moment.
	doubts doubts
	// suspected says that the last call of Lasting has seen a shortage.
	suspected bool
}

// groupCounts are the counters of the cgroup of a sandbox.
type groupCounts struct{ kills, ooms, jobOOMs, failedForks int64 }

// Track returns a new tracker, which the caller closes.
func (w *Watch) Track() *Tracker {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return &Tracker{watch: w, base: w.lastCounts()}
}

// lock takes the lock of the watch, and returns the function that releases it.
func (t *Tracker) lock() (unlock func()) {
	t.watch.mu.Lock()
	return t.watch.mu.Unlock
}

// Starting returns an error if there is no room for the threads of one more sandbox. A start that took the last
// ones could end focus itself. The same holds for memory, where the kernel ends a whole container.
func (t *Tracker) Starting() error {
	if t == nil {
		return nil
	}
	w := t.watch
	_, free := w.view.Processes()
	memory := w.memoryForStarts()
	defer t.lock()()
	if w.table.limited() {
		w.readGauges()
		free = min(free, w.tasks.last.free)
	}
	if free < int64(w.starting+2)*threadsOfAStart {
		return w.hit(Processes)
	}
	// A wait here could use up a time limit, or block a rollout that holds another sandbox. After a shortage, the
	// rollout gives up its sandboxes and waits for its next try.
	if !fitsOneMore(memory, w.starting+w.active) {
		return w.hit(Memory)
	}
	t.starting = true
	w.starting++
	return nil
}

// Started ends what Starting began. group is the cgroup of the sandbox, or none.
func (t *Tracker) Started(group cgroup.Group) {
	if t == nil {
		return
	}
	var ooms *cgroup.OOMs
	if group.Memory != "" {
		ooms = group.CountOOMs()
	}
	defer t.lock()()
	t.endStart()
	t.group = group
	t.ooms = ooms
}

func (t *Tracker) endStart() {
	if t.starting {
		t.starting = false
		t.watch.starting--
	}
}

// Close ends the tracker.
func (t *Tracker) Close() {
	if t == nil {
		return
	}
	defer t.lock()()
	t.closed = true
	t.endStart()
	t.rest()
	if t.ooms != nil {
		t.ooms.Close()
	}
}

func (t *Tracker) rest() {
	if t.active {
		t.active = false
		t.watch.active--
	}
}

// Begin is called before a command. It returns an error if a shortage has hit a process in the background since
// the last one. Otherwise the caller calls End.
func (t *Tracker) Begin() error {
	if t == nil {
		return nil
	}
	defer t.lock()()
	w := t.watch
	if t.running == 0 && !t.closed {
		now := w.count()
		inGroup := t.countGroup()
		if r := t.find(now, inGroup); t.active && r != 0 {
			return w.hit(r)
		}
		t.base = now
		t.groupBase = inGroup
		t.doubts = w.doubts
	}
	if !t.active && !t.closed {
		t.active = true
		w.active++
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
	t.running++
	t.begun++
	return nil
}

// Outcome says how a command has ended.
type Outcome struct {
	Failed, TimedOut bool
	Output           []byte
	// Exceeded is the resource of which the sandbox was measured to take more than its own limit, or 0.
	Exceeded Resource
}

// End is called after a command. It returns an error if a shortage may have changed its outcome.
func (t *Tracker) End(o Outcome) error {
	if t == nil {
		return nil
	}
	saysQuota := bytes.Contains(o.Output, []byte("isk quota exceeded"))
	saysFull := saysQuota || bytes.Contains(o.Output, []byte("o space left on device"))
	defer t.lock()()
	w := t.watch
	t.running--
	// The model can print any words, so they are only a reason to look. But where a quota cannot be read, nothing
	// else shows one that was reached for a moment.
	if saysQuota && w.hiddenQuota {
		return w.hit(Disk)
	}
	// Just below its limit of memory, the kernel kills nothing but makes everything slow, and that counts as CPU time.
	if o.TimedOut && w.doubts.memory > t.doubts.memory {
		return w.hit(Memory)
	}
	if o.Failed || saysFull {
		w.probeWrite()
	}
	now := w.count()
	inGroup := t.countGroup()
	// A command that takes more than its own limit would have been stopped on any host, so it keeps its result.
	t.base[o.Exceeded] = now[o.Exceeded]
	if o.Exceeded == Processes {
		t.groupBase.failedForks = inGroup.failedForks
	}
	if r := t.find(now, inGroup); r != 0 {
		return w.hit(r)
	}
	// This limit ends all processes of the sandbox. A later alarm, which their last forks can have caused, harms none.
	if o.Exceeded == Processes && t.running == 0 {
		t.rest()
	}
	if (o.Failed || saysFull) && w.doubts.inodes > t.doubts.inodes {
		return w.hit(Inodes)
	}
	return nil
}

// Abandon takes the place of End for a command without an outcome.
func (t *Tracker) Abandon() {
	if t == nil {
		return
	}
	defer t.lock()()
	t.running--
}

// Between returns an error if a shortage has hit a process in the background. While a command runs it leaves that to End.
// It calls look first, which may report that the sandbox has no processes.
func (t *Tracker) Between(look func() (idle bool)) error {
	if t == nil {
		look()
		return nil
	}
	unlock := t.lock()
	begun := t.begun
	noCommand := t.running == 0
	unlock()
	idle := look()
	defer t.lock()()
	if !t.active || !noCommand || t.begun != begun {
		return nil
	}
	if r := t.findNow(); r != 0 {
		return t.watch.hit(r)
	}
	if idle {
		t.rest()
	}
	return nil
}

// Lasting returns an error if this call and the one before have seen a shortage, so that a long command need not
// run to its end. Between the two, End can still find that the sandbox has exceeded its own limit.
func (t *Tracker) Lasting() error {
	if t == nil {
		return nil
	}
	defer t.lock()()
	r := t.findNow()
	before := t.suspected
	t.suspected = t.active && r != 0
	if before && t.suspected {
		return t.watch.hit(r)
	}
	return nil
}

// Explain returns a shortage that can be the cause of a failure, such as a failed write or the end of the init process,
// or nil.
func (t *Tracker) Explain() error {
	if t == nil {
		return nil
	}
	defer t.lock()()
	t.watch.probeWrite()
	if r := t.findNow(); r != 0 {
		return t.watch.hit(r)
	}
	return nil
}

// ExplainOwn is Explain for an error of focus's own work, whose text is evidence too.
func (t *Tracker) ExplainOwn(err error) error {
	if t == nil {
		return nil
	}
	if short := t.Explain(); short != nil {
		return short
	}
	defer t.lock()()
	if r := resourceIn(err); r != 0 {
		return t.watch.hit(r)
	}
	return nil
}

func (t *Tracker) findNow() Resource { return t.find(t.watch.count(), t.countGroup()) }

func (t *Tracker) countGroup() (c groupCounts) {
	if t.ooms == nil {
		return c
	}
	// The kernel reports the lack before it kills, so this order never sees a kill without its cause.
	c.kills = t.group.Kills()
	c.ooms, _ = t.ooms.Count()
	if !t.group.Unified {
		c.jobOOMs, _ = t.watch.jobOOMs.Count()
	}
	c.failedForks = t.group.FailedForks()
	return c
}

// find returns what has run out since the base, or 0.
func (t *Tracker) find(now counts, inGroup groupCounts) Resource {
	if t.ooms != nil {
		// With a cgroup, the kernel says whose process it has ended. The kills of others have done no harm here.
		now[Memory] = t.base[Memory]
		if inGroup.kills > t.groupBase.kills && !t.hitOwnMemoryLimit(inGroup) {
			return Memory
		}
		if inGroup.failedForks > t.groupBase.failedForks && !t.group.HitOwnProcessLimit() {
			return Processes
		}
	}
	for r := Memory; r < resources; r++ {
		if now[r] > t.base[r] {
			return r
		}
	}
	return 0
}

// hitOwnMemoryLimit reports whether the cgroup of the sandbox has run out of memory itself since the base.
func (t *Tracker) hitOwnMemoryLimit(now groupCounts) bool {
	if _, known := t.ooms.Count(); !known {
		return t.group.HitOwnLimit()
	}
	return now.ooms-t.groupBase.ooms > now.jobOOMs-t.groupBase.jobOOMs
}
