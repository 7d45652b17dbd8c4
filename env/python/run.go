package python

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/goccy/go-json"
)

const (
	// maxDeaths is how many workers may end while they run the same call.
	maxDeaths = 2
	// maxFailed is how many processes in a row may end before they have answered anything.
	maxFailed = 3
)

// run runs one process after the other in a slot, until the host is closed or the
// processes fail.
func (h *Host) run(s *slot, program string) {
	for again := true; again; {
		c := command(program)
		c.Env = append(c.Env, h.Environ...)
		p, err := startProcess(c, &h.printed)
		if err != nil {
			h.mu.Lock()
			h.abandon(s, &Error{part: "python", kind: kindUnsupported, text: fmt.Sprintf("start %s: %v", program, err)})
			h.mu.Unlock()
			return
		}
		if h.begin(s, p) {
			p.owned.Go(func() { h.watch(s, p) })
			p.lines(func(line []byte) time.Duration { return h.answered(s, p, line) })
		}
		p.Kill()
		<-p.Done()
		again = h.ended(s, p) // no more calls are sent after it
		p.end()
		p.close()
	}
}

// begin gives a new process what it must load, and then the waiting calls. It returns false
// if the host was closed.
func (h *Host) begin(s *slot, p *process) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return false
	}
	s.proc, s.answered, s.pace = p, false, 0
	s.ran = 0
	loads := make([]*call, len(h.loaded))
	for i, c := range h.loaded {
		loads[i] = h.reload(s, c)
	}
	s.own = slices.Concat(loads, s.own)
	h.fill(s)
	return true
}

// answered gives a line of a worker to the call that it answers. It returns how long to wait
// before the next lines are read.
func (h *Host) answered(s *slot, p *process, line []byte) time.Duration {
	id, ok := idOf(line)
	h.mu.Lock()
	defer h.mu.Unlock()
	if ok && id == 0 { // the worker was interrupted, and no call has used up its time
		s.told = time.Now()
		return 0
	}
	if c := s.plays[id]; ok && c != nil {
		delete(s.plays, id)
		c.answer <- answer{line: bytes.Clone(line)}
		return 0
	}
	c := s.take(id)
	if !ok || c == nil {
		fmt.Fprintf(&p.log, "focus got an answer to no call: %.200s\n", line)
		return 0
	}
	h.noteAnswer(s, c)
	s.answered, s.failed = true, 0
	if c.alone && c.deadly != "" {
		delete(h.deadly, c.deadly)
	}
	a := answer{line: bytes.Clone(line)}
	if c.again {
		if err := a.read(&struct{}{}); err != nil {
			h.abandon(s, ofJob(err))
		}
	}
	c.answer <- a
	if s.broken != nil {
		p.Kill() // it could not load the files again
		return 0
	}
	h.fill(s)
	return s.pause()
}

// idOf reads the id of an answer. The worker writes it first, so most of the answer is
// decoded only once, by its caller.
func idOf(line []byte) (uint64, bool) {
	rest, ok := bytes.CutPrefix(line, []byte(`{"id": `))
	end := bytes.IndexByte(rest, ',')
	if !ok || end < 0 {
		return 0, false
	}
	id, err := strconv.ParseUint(string(rest[:end]), 10, 64)
	return id, err == nil
}

// read decodes the result of a call into out, or returns its error.
func (a answer) read(out any) error {
	_, err := a.withRemarks(out)
	return err
}

// answerLine is a line of a worker without its id. It has either OK or Err.
type answerLine struct {
	OK      any
	Err     *workerError
	Ran     float64
	Blocked float64
	// Doubts has the warnings about values that the code may not mean as focus reads them, by topic.
	Doubts map[string]string
	// Values is the argument of [Host.AddValues]. It has only what no earlier answer has said.
	Values map[string]string
	// Inputs has the files that the user's code has read since the last answer that named some.
	Inputs []string
	// Services are those of [blame.Call].
	Services []string
}

// remarks are what a worker reports about a call beside its result.
type remarks struct {
	// ran is how long the call kept the main thread of its worker, and blocked the part of that without use of the CPU.
	ran, blocked time.Duration
	doubts       map[string]string
	values       map[string]string
	inputs       []string
	services     []string
}

// withRemarks is read that also returns the worker's remarks.
func (a answer) withRemarks(out any) (remarks, error) {
	if a.err != nil {
		return remarks{}, a.err
	}
	line := answerLine{OK: out}
	if err := json.Unmarshal(a.line, &line); err != nil {
		return remarks{}, fmt.Errorf("read the answer of the Python worker: %w", err)
	}
	if line.Err != nil {
		return remarks{services: line.Services}, line.Err.read()
	}
	return remarks{
		ran:      time.Duration(line.Ran * float64(time.Second)),
		blocked:  time.Duration(line.Blocked * float64(time.Second)),
		doubts:   line.Doubts,
		values:   line.Values,
		inputs:   line.Inputs,
		services: line.Services,
	}, nil
}

// ended handles the calls and sessions of a process that has ended. It returns whether
// another process must take its place.
func (h *Host) ended(s *slot, p *process) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return false
	}
	s.proc, s.life = nil, s.life+1
	s.last = lost(p.How(), p.log.Last(3))
	// A function is to blame only if it played alone: among several, nobody knows which one has ended the worker.
	if len(s.plays) == 1 {
		s.failPlays(s.last.blamed())
	} else {
		s.failPlays(s.last)
	}
	suspects := s.suspects()
	for _, c := range suspects {
		c.deaths++
		if c.deadly != "" && len(suspects) > 1 {
			h.deadly[c.deadly] = max(1, h.deadly[c.deadly]) // it runs alone the next time
		}
	}
	sent := s.sent
	s.sent = nil
	for _, c := range sent {
		switch {
		case p.stuck && len(suspects) == 1 && c == suspects[0]:
			c.answer <- answer{err: &Error{part: "python", kind: kindLimit, killed: true, text: fmt.Sprintf("took over %s and had to be killed", c.limit)}}
		case c.home != nil && len(suspects) == 1 && c == suspects[0]:
			c.answer <- answer{err: s.last.blamed(), ended: true, terminated: p.How() == "signal: "+syscall.SIGTERM.String()}
		case c.home != nil:
			c.answer <- answer{err: s.last}
		case c.deaths >= maxDeaths:
			c.answer <- answer{err: crashed(c, s.last), ended: true}
		default:
			c.alone = c.deaths > 0
			h.waiting = append(h.waiting, c)
		}
	}
	h.tidyQueues(s)
	if !s.answered {
		s.failed++
	}
	if s.failed >= maxFailed {
		h.abandon(s, s.last.blamed())
	}
	h.spread()
	_ = h.allBroken()
	return s.broken == nil
}

// tidyQueues puts the waiting calls in order again, and fails those that needed the process that has ended.
// The caller holds the lock.
func (h *Host) tidyQueues(s *slot) {
	slices.SortFunc(h.waiting, func(a, b *call) int { return cmp.Compare(a.id, b.id) })
	s.own = slices.DeleteFunc(s.own, func(c *call) bool {
		if c.life != 0 || c.again {
			c.answer <- answer{err: s.last}
			return true
		}
		return false
	})
}

// abandon fails all calls of a slot in which no process can run. The caller holds the lock.
func (h *Host) abandon(s *slot, err error) {
	s.broken = err
	if e, ok := errors.AsType[*Error](err); ok && e.kind == kindJob {
		fail(&h.waiting, err)
		h.fatal = err
	}
	fail(&s.own, err)
	_ = h.allBroken()
}

// allBroken returns an error, and fails the waiting calls with it, if no process can run any
// more. The caller holds the lock.
func (h *Host) allBroken() error {
	for _, s := range h.slots {
		if s.broken == nil {
			return nil
		}
	}
	err := h.slots[0].broken
	fail(&h.waiting, err)
	return err
}

func fail(calls *[]*call, err error) {
	for _, c := range *calls {
		c.answer <- answer{err: err}
	}
	*calls = nil
}

// crashed returns the error of a call that ended two workers.
func crashed(c *call, last error) error {
	return &Error{part: "python", kind: kindCrashed, text: fmt.Sprintf("the call for %s ended %d workers, so it is not tried again; the last time, %v", c.what, maxDeaths, last)}
}
