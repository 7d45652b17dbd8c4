package python

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"focus/env/internal/timelimit"
	"focus/internal/client/child"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/host/account"
	"focus/rollout"
)

// closeTime is how long the end of a job waits for an environment to release what it holds.
const closeTime = 10 * time.Second

var errClosed = errors.New("the Python workers have ended, because the job has ended")

// Host runs Python code in worker processes. It starts them when something is loaded. It is
// safe for concurrent use.
type Host struct {
	// Notice gets the warnings, and a line about each file whose import takes long. Nil means nobody.
	// Set it before the first use of the host.
	Notice io.Writer
	// Warnings is the channel of a job, which then gets the warnings in place of Notice. It is nil outside a job.
	// Set it before the first use of the host.
	Warnings *notice.Channel
	// Decode returns the text of token ids with special tokens, which some trainers pass to rewards.
	// With nil they get the text of the messages. Set it before the first score.
	Decode func([]rollout.TokenID) (text string, ends []int)
	// Text is Decode without special tokens. It can be nil too.
	Text func([]rollout.TokenID) string
	// Version returns the trainer's name for the present weights, which tells rewards its step. Trainer is a JSON
	// object with what else they get from it; see wire.md. Both are nil without a trainer. Set them before the first use of the host.
	Version func() rollout.PolicyVersion
	Trainer json.RawMessage
	// SetNoText lets a reward say that it reads no text. Leave it off if your code wraps the reward and reads the text itself.
	SetNoText bool
	// Environ has more variables for the workers, as NAME=value. Set it before the first use of the host.
	Environ []string
	// Outages is the job's section `outages`. Set it before the first use of the host.
	Outages blame.Outages
	// LeftToWorkers reports whether a check that needs a sandbox is left to the workers of the run. Nil means never.
	LeftToWorkers func() bool
	// Caller leads to the Python process that has started focus, which runs each path such as object:score; see wire.md.
	// With nil, such paths are refused. Set it before the first use of the host.
	Caller *net.UnixConn
	// Staged lets one worker load the files until [Host.StartWorkers], unless the Config has a number of workers.
	// Set it before the first use of the host.
	Staged bool
	// Modules has the texts of more modules that each file can import, by their names. Set it before the first use of the host.
	Modules map[string]string

	readability readability
	warnings    notice.Channel

	// cfg is asked with its defaults.
	cfg, asked Config
	// job has the exported fields and the warnings. It is the host itself, except in those of the objects.
	job *Host
	// owner is set by [Host.StandIn].
	owner *owner
	// slow is the time after which an import takes long.
	slow time.Duration
	// grace is how long a call may take to end after its time limit, and a worker after the
	// end of the job.
	grace time.Duration
	// cpuLimit is the CPU time that a call may use if nobody has chosen its time limit.
	cpuLimit time.Duration
	// trial is full while a call is repeated in a worker of its own.
	trial chan struct{}
	// posted counts the calls of [Host.post] without an answer. Each answer fills progress.
	posted   atomic.Int64
	progress chan struct{}

	// owned are the goroutines of the slots.
	owned   sync.WaitGroup
	closing sync.Once

	// loading keeps workers from being added during a load. It protects wanted, which is the number of
	// workers after [Host.StartWorkers], and 0 before.
	loading sync.Mutex
	wanted  int

	mu     sync.Mutex
	slots  []*slot
	closed bool
	// apart has the hosts of methods with workers of their own, and objects.
	apart   []*Host
	objects []*Host
	// rankOfTask is used only by a host of objects with several workers.
	rankOfTask recentHomes
	// unknownTypes says what is wrong with each listed name that was no type of exception after the last load.
	unknownTypes map[string]string
	// closeLimit is the longest time limit of an environment's calls, or 0 without environments.
	closeLimit time.Duration
	// tick is the shortest time limit of a call.
	tick time.Duration
	// fatal says why a new worker could not load the files again. It stops the job.
	fatal  error
	lastID uint64
	// heldByAll is the sum of [slot].held.
	heldByAll account.Times
	// dealt counts the calls of [Host.deal].
	dealt uint
	// waiting are the calls that any worker may answer, oldest first.
	waiting []*call
	// loaded are the calls that every new process gets first.
	loaded []*call
	// paths and files are those of [Host.Paths] and [Host.Files].
	paths []string
	files map[string]string
	// inputs are those of [Host.Inputs].
	inputs   []string
	sessions sessions
	// deadly counts for each reset and step of an environment the workers that ended in it.
	deadly map[string]int

	// printed has what all workers print.
	printed child.Log
}

// New returns a host. It starts nothing.
func New(c Config) *Host {
	asked := c
	c.Interpreter = cmp.Or(c.Interpreter, os.Getenv("FOCUS_PYTHON"), "python3")
	c.Workers = cmp.Or(c.Workers, runtime.GOMAXPROCS(0))
	c.Limit = cmp.Or(c.Limit, timelimit.Safety)
	h := &Host{
		cfg: c, slow: 5 * time.Second, grace: 3 * time.Second, cpuLimit: safetyCPU, tick: min(c.Limit, safetyCPU), trial: make(chan struct{}, 1), progress: make(chan struct{}, 1),
		deadly: map[string]int{}, files: map[string]string{}, asked: asked,
	}
	h.job = h
	h.warnings.Listen(func(w notice.Warning) { h.Warnings.Or(h.Notice).Add(w) })
	return h
}

// start starts workers side by side, until there are n.
func (h *Host) start(n int) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return errClosed
	}
	if len(h.slots) >= n {
		return nil
	}
	run := h.runCaller
	if !h.inCaller() {
		program, err := lookUp(h.cfg.Interpreter)
		if err != nil {
			return err
		}
		run = func(s *slot) { h.run(s, program) }
	}
	for len(h.slots) < n {
		s := &slot{number: len(h.slots), life: 1, plays: map[uint64]*call{}}
		h.slots = append(h.slots, s)
		h.owned.Go(func() { run(s) })
	}
	return nil
}

// name returns a new name for something in the workers.
func (h *Host) name(what string) string {
	job := h.job
	job.mu.Lock()
	defer job.mu.Unlock()
	job.lastID++
	return fmt.Sprintf("%s%d", what, job.lastID)
}

// do sends a call and waits for its answer, which it decodes into out.
func (h *Host) do(ctx context.Context, c *call, out any) error {
	r, err := h.confirmAnswer(ctx, c, h.exchange(ctx, c)).withRemarks(out)
	c.blocked, c.services = r.blocked, r.services
	h.noteInputs(r.inputs)
	h.AddValues(ctx, r.values)
	if err == nil && c.together {
		h.noteRan(c, r.ran)
	}
	if c.code != nil {
		c.code.warnOfDoubts(ctx, r.doubts)
	}
	return err
}

// exchange sends a call and waits for its answer.
func (h *Host) exchange(ctx context.Context, c *call) answer {
	if err := ctx.Err(); err != nil {
		return answer{err: err}
	}
	c.activity = account.Doing(ctx)
	if err := h.queue(c); err != nil {
		return answer{err: err}
	}
	select {
	case a := <-c.answer:
		account.Charge(ctx, c.queued, c.others)
		return a
	case <-ctx.Done():
		h.forget(c)
		return answer{err: ctx.Err()}
	}
}

// post sends a call and does not wait for it. [Host.Close] does.
func (h *Host) post(c *call, done func(error)) {
	h.posted.Add(1)
	err := h.queue(c)
	go func() {
		if err == nil {
			done((<-c.answer).read(&struct{}{}))
		}
		h.posted.Add(-1)
		select {
		case h.progress <- struct{}{}:
		default:
		}
	}()
}

// limit returns the time limit of calls that may have their own.
func (h *Host) limit(own time.Duration) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	own = cmp.Or(own, h.cfg.Limit)
	h.tick = min(h.tick, own)
	return own
}

// queue gives a call to its worker or to the first one that has room.
func (h *Host) queue(c *call) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.closed:
		return errClosed
	case h.fatal != nil:
		return h.fatal
	case c.home != nil && c.home.broken != nil:
		return c.home.broken
	case c.home != nil && c.life != 0 && c.life != c.home.life:
		return c.home.last
	case c.deadly != "" && h.deadly[c.deadly] >= maxDeaths:
		return crashed(c, c.home.last)
	}
	h.lastID++
	c.id, c.answer = h.lastID, make(chan answer, 1)
	c.holding = holding{activity: c.activity, queued: time.Now(), before: h.heldFor(c)}
	c.alone = c.alone || h.deadly[c.deadly] > 0 // if the worker ends again, this call is the reason
	if c.home != nil {
		c.home.own = append(c.home.own, c)
		h.fill(c.home)
		return nil
	}
	h.waiting = append(h.waiting, c)
	h.spread()
	return h.allBroken()
}

// forget removes a call that nobody waits for. If a worker has it, no other one will get it.
func (h *Host) forget(c *call) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c.deaths = maxDeaths
	c.forgotten = true
	same := func(o *call) bool { return o == c }
	h.waiting = slices.DeleteFunc(h.waiting, same)
	if c.home != nil {
		c.home.own = slices.DeleteFunc(c.home.own, same)
	}
}

// stop tells the worker that the time of a call is over, now or when it gets the call.
func (h *Host) stop(c *call) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		if !c.stopped && slices.Contains(s.sent, c) {
			s.stop(c)
		}
	}
	c.stopped = true
}

// queued reports whether calls wait for a worker.
func (h *Host) queued() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.waiting) > 0 || slices.ContainsFunc(h.slots, func(s *slot) bool { return len(s.own)+len(s.sent) > 1 })
}

// LogTo writes to w what the user's code and the workers have printed lately, and all that
// they print from now on. It makes one call of w at a time. Close w after the host.
func (h *Host) LogTo(w io.Writer) { h.printed.CopyTo(w) }

// Close lets the sessions release what they hold, ends all workers and waits for them. Other calls that
// have no answer get an error.
func (h *Host) Close() error {
	h.closing.Do(h.end)
	return nil
}

func (h *Host) end() {
	for _, own := range h.apartHosts() {
		own.closing.Do(own.end)
	}
	h.sessions.releaseAll()
	// Behind a call that was given up, such as a long reset, the calls that close would wait in vain.
	// The caller may be at its own work, and closes all sessions when it finds that the connection has ended.
	for moves := !h.abandoned() && !h.inCaller(); moves && h.posted.Load() > 0; {
		select {
		case <-h.progress:
		case <-time.After(closeTime + h.grace):
			moves = false
		}
	}
	running, patience := h.close()
	over := time.NewTimer(patience)
	defer over.Stop()
	for _, p := range running {
		select {
		case <-p.Done():
		case <-over.C:
			over.Reset(0)
			p.Kill()
		}
	}
	h.owned.Wait()
}

// abandoned reports whether a worker still runs a call that nobody waits for.
func (h *Host) abandoned() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.slots, func(s *slot) bool {
		return slices.ContainsFunc(s.sent, func(c *call) bool { return c.forgotten })
	})
}

// expectClose notes the time limit of an environment.
func (h *Host) expectClose(limit time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closeLimit = max(h.closeLimit, limit)
}

// close refuses new calls and tells the workers to end. It returns them, and how long they may take.
// A worker that runs a call is killed, unless it can have objects of an environment.
func (h *Host) close() (running []*process, patience time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	patience = h.grace
	fail(&h.waiting, errClosed)
	for _, s := range h.slots {
		fail(&s.own, errClosed)
		s.failPlays(errClosed)
		if s.proc == nil {
			continue
		}
		if h.inCaller() || len(s.sent) > 0 && h.closeLimit == 0 {
			s.proc.Kill()
		} else if len(s.sent) > 0 {
			s.proc.Signal(syscall.SIGTERM) // it interrupts its calls, and closes all objects
			patience = h.grace + min(h.closeLimit, closeTime)
		}
		fail(&s.sent, errClosed)
		s.proc.end()
		running = append(running, s.proc)
		s.proc = nil
	}
	return running, patience
}
