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

	"focus/internal/notice"
)

const (
	// objectPrefix begins the path of an object that the caller has, such as object:score.
	objectPrefix = "object:"
	// noLimit stands for the time limit of an object if the job writes none: its user may be in a debugger.
	noLimit = 7 * 24 * time.Hour
)

func isObject(path string) bool {
	return strings.HasPrefix(path, objectPrefix) && !strings.HasSuffix(path, ".py")
}

// hostOf returns the host that runs the code of a path in a section of the job. The workers of a host of objects
// are the caller and, for rewards and environments, the other ranks of its trainer.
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
	added := New(Config{Workers: workers, Limit: h.objectLimit(h.asked.Limit)})
	added.job = h
	h.objects = append(h.objects, added)
	h.apart = append(h.apart, added)
	return added
}

// objectLimit returns the time limit of an object for which the job has written this one, or 0.
func (h *Host) objectLimit(written time.Duration) time.Duration {
	if h.job.Legacy.UnlimitedObjects {
		return noLimit
	}
	return cmp.Or(written, noLimit)
}

// origin returns the origin of a task for a frame. Only the caller needs it, to find its own values of the row.
func (h *Host) origin(ofTask string) string {
	if !h.inCaller() {
		return ""
	}
	return ofTask
}

// inCaller reports whether h is a host of objects.
func (h *Host) inCaller() bool { return h.job != h }

// allHosts returns the host of the job's files, and those of its objects.
func (h *Host) allHosts() []*Host {
	h.job.mu.Lock()
	defer h.job.mu.Unlock()
	return append([]*Host{h.job}, h.job.objects...)
}

// checkObject refuses an object that nobody can run, and warns of keys that do nothing for it.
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

// blocksCaller reports whether the loaded code is an object none of whose calls can be ended.
func (k *code) blocksCaller() bool { return k.host.inCaller() && !k.async && cap(k.threads) == 0 }

// warnOfUnusedLimit warns if python.limit does nothing for the loaded code.
func (k *code) warnOfUnusedLimit() {
	if k.blocksCaller() && k.host.job.asked.Limit != 0 {
		k.warn(notice.PythonObject, "limit", "python.limit cannot end a plain function in your process. For a time limit, make it async, or put it into a file")
	}
}

// answeredInTime reports whether an object has answered within its limit by the caller's clock. Unlike that of
// focus, this clock stands still during a step of the trainer.
func (k *code) answeredInTime(out any, err error) bool {
	step, isStep := out.(*stepped)
	return k.host.inCaller() && err == nil && (!isStep || !step.LateScore)
}

// readCaller is [Host.answered] for the caller, which also tells what has held its thread, and which calls wait long.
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

// runCaller opens one connection after the other, until the host is closed or the caller has left.
// Calls then wait for the end of the job, which the caller brings about.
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

// interrupted handles a connection that the caller has ended, as it does at Ctrl-C. No call is to blame, however
// often that happens. It returns whether another connection must follow.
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

// connect makes a pair of sockets, and sends one of them to the caller. They have no address: whoever
// could connect to the caller could run code in it.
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

// connection stands for the process of a worker. focus neither signals nor kills its caller.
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
