package python

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/tidwall/gjson"

	"focus/internal/fault/notice"
)

const (
	// objectPrefix begins a path such as object:score. Such a path names an object of the caller, which is the user's
	// Python process that has started focus.
	objectPrefix = "object:"
	// noLimit is the time limit of an object that is no environment, if the job sets none. It is so long because the user may be in a debugger.
	noLimit = 7 * 24 * time.Hour
)

func isObject(path string) bool {
	return strings.HasPrefix(path, objectPrefix) && !strings.HasSuffix(path, ".py")
}

// hostOf returns the host that runs the code at a path for a section of the job. A file runs in h. An object runs in the
// user's own Python process and, if it is a reward or an environment, also in the other ranks of the user's trainer.
func (h *Host) hostOf(section, path string) *Host {
	if !isObject(path) {
		return h
	}
	// A method or a program can keep what it learns from the whole batch, so there must be only one of it.
	workers := 1
	if section == "reward" || section == "env" {
		workers = h.ranks()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, known := range h.objects {
		if known.cfg.Workers == workers {
			return known
		}
	}
	added := New(Config{Workers: workers, Limit: cmp.Or(h.asked.Limit, noLimit)})
	added.job = h
	h.objects = append(h.objects, added)
	h.apart = append(h.apart, added)
	return added
}

// origin returns the value of a frame's `origin` for a task. It is empty unless the worker runs in the user's own process,
// which finds the row's original Python values by it.
func (h *Host) origin(ofTask string) string {
	if !h.inCaller() {
		return ""
	}
	return ofTask
}

// inCaller reports whether the workers of h run inside the user's own Python process, for the objects of the job.
func (h *Host) inCaller() bool { return h.job != h }

// allHosts returns the host that runs the job's Python files, and the hosts that run its Python objects.
func (h *Host) allHosts() []*Host {
	h.job.mu.Lock()
	defer h.job.mu.Unlock()
	return append([]*Host{h.job}, h.job.objects...)
}

// checkObject refuses a Python object if no Python process has started focus. It also warns if the job sets
// python.workers, which does not apply to objects.
func (k *code) checkObject() error {
	job := k.host.job
	if job.Caller == nil {
		return fmt.Errorf("%s runs only in the Python process that has defined it. For workers on other machines and for the command line, put it into a file", k.path)
	}
	if job.asked.Workers > 1 {
		k.warn(notice.PythonObject, "keys", "python.workers applies only to files. For several cores, put this code into a file")
	}
	return nil
}

// blocksCaller reports whether the loaded code is a plain function or class in the user's own process. No time limit can
// interrupt such code.
func (k *code) blocksCaller() bool { return k.host.inCaller() && !k.async && cap(k.threads) == 0 }

// warnOfUnusedLimit warns if python.limit does nothing for the loaded code.
func (k *code) warnOfUnusedLimit() {
	if k.blocksCaller() && k.host.job.asked.Limit != 0 {
		k.warn(notice.PythonObject, "limit", "python.limit cannot end a plain function in your process. For a time limit, make it async, or put it into a file")
	}
}

// answeredInTime reports whether a Python object has answered within its time limit, by the clock of the user's process.
// Unlike focus's own clock, that clock stands still during a step of the trainer.
func (k *code) answeredInTime(out any, err error) bool {
	step, isStep := out.(*stepped)
	return k.host.inCaller() && err == nil && (!isStep || !step.LateScore)
}

// readCaller handles a line from the user's own process. Beside the answers that [Host.answered] handles, that process
// reports what has blocked its thread, and which calls have waited long.
func (h *Host) readCaller(s *slot, p *process, line []byte) time.Duration {
	if bytes.HasPrefix(line, []byte(`{"held":`)) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.noteHold(s, gjson.GetBytes(line, "by").Uint(), time.Duration(gjson.GetBytes(line, "held").Num*float64(time.Second)))
		return 0
	}
	if !bytes.HasPrefix(line, []byte(`{"waits":`)) {
		return h.answered(s, p, line)
	}
	name := gjson.GetBytes(line, "waits").Str
	h.job.warnings.WarnAbout(notice.ObjectWaits, name, "a call of "+name+" has waited for a minute. To end such calls sooner, set python.limit")
	return 0
}

// checkReader refuses a reward that reads environments which are in another process.
func (k *code) checkReader() error {
	for _, other := range k.host.allHosts() {
		if other.hasEnv() && !k.host.hasEnv() {
			return fmt.Errorf("%s reads `environments`, which are in another process. Give the reward and the environment both as objects, or both as files", k.path)
		}
	}
	return nil
}

func (h *Host) hasEnv() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.closeLimit != 0
}

// runCaller connects to the user's Python process, and connects again each time the connection ends. It returns when the
// host is closed or that process has gone. Open calls then wait until the job ends.
func (h *Host) runCaller(s *slot) {
	for again := true; again; {
		conn, err := connect(h.job.Caller, h.addressee(s))
		if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.ENOTCONN) {
			return
		}
		if err != nil {
			h.mu.Lock()
			h.abandon(s, &Error{part: "python", kind: kindJob, text: "connect to your Python process: " + err.Error()})
			h.mu.Unlock()
			return
		}
		p := &process{}
		p.attach(newConnection(conn), conn, conn)
		if h.begin(s, p) {
			p.lines(func(line []byte) time.Duration { return h.readCaller(s, p, line) })
		}
		p.Kill()
		again = h.interrupted(s)
		p.end()
		p.close()
	}
}

// interrupted handles a connection that the user's Python process has ended, as it does at Ctrl-C. No call is blamed,
// however often that happens. It returns whether a new connection must be opened.
func (h *Host) interrupted(s *slot) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return false
	}
	s.proc = nil
	s.life++
	s.last = &Error{part: "python", kind: kindLost, text: "your Python process was interrupted", innocent: true}
	s.failPlays(s.last)
	for _, c := range s.sent {
		if c.home != nil || c.forgotten {
			c.answer <- answer{err: s.last}
		} else {
			h.waiting = append(h.waiting, c)
		}
	}
	s.sent = nil
	h.tidyQueues(s)
	return s.broken == nil
}

// connect makes a pair of sockets, and sends one of them to the user's Python process. The sockets have no address,
// because whoever could connect to that process could run code in it.
func connect(caller *net.UnixConn, addressee int) (net.Conn, error) {
	syscall.ForkLock.RLock()
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(pair[0])
		syscall.CloseOnExec(pair[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, err
	}
	ours := os.NewFile(uintptr(pair[0]), "caller")
	defer func() {
		_ = ours.Close() // the connection has a copy
		_ = syscall.Close(pair[1])
	}()
	header := fmt.Appendf(nil, "%04d%012d", addressee, len(workerSource()))
	if _, _, err := caller.WriteMsgUnix(header, syscall.UnixRights(pair[1]), nil); err != nil {
		return nil, err
	}
	return net.FileConn(ours)
}

// connection takes the place of a worker's process if the worker runs inside the user's own Python process. focus never
// signals or kills that process, and only closes the connection.
type connection struct {
	done chan struct{}
	end  func()
}

func newConnection(conn net.Conn) connection {
	c := connection{done: make(chan struct{})}
	c.end = sync.OnceFunc(func() {
		_ = conn.Close() // nothing that was written still matters
		close(c.done)
	})
	return c
}

func (c connection) Done() <-chan struct{} { return c.done }
func (c connection) Kill()                 { c.end() }
func (c connection) Signal(syscall.Signal) { c.end() }
func (connection) How() string             { return "the end of its connection" }
