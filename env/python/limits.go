package python

import (
	"syscall"
	"time"
)

// late is how long after the time limit of a call the worker is told. It ignores a signal that
// comes too early by its own clock.
const late = 20 * time.Millisecond

// safetyCPU is the CPU time of a call for which nobody has chosen a limit. It is shorter than the safety limit for
// waiting, because an endless loop in the model's code holds up all other calls of its worker.
const safetyCPU = time.Minute

// watch interrupts calls when their time limit is over, and kills the worker if that does
// not help.
func (h *Host) watch(s *slot, p *process) {
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-p.Done():
			return
		case <-t.C:
			t.Reset(h.check(s, p))
		}
	}
}

// check returns when to check again.
func (h *Host) check(s *slot, p *process) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(s.sent) == 0 || s.proc != p {
		return h.tick
	}
	c := s.front()
	if over := min(time.Since(s.since), time.Since(c.moved)) - c.limit; over < late {
		return min(late-over, h.tick, checkCPU(s, p, c))
	}
	if s.told.Before(s.since) || s.told.Before(c.moved) {
		s.told = time.Now()
	}
	if time.Since(s.told) < h.grace+c.patience {
		p.Signal(syscall.SIGUSR1)
		return time.Second / 4
	}
	p.stuck = true
	p.Kill()
	return h.tick
}

// checkCPU lets a worker look at the CPU time of a call that can have used up its own, and returns when to do so
// again. A worker that does not answer is not killed, because it may wait in a driver that is written in C.
func checkCPU(s *slot, p *process, c *call) time.Duration {
	if c.cpu == 0 {
		return c.limit
	}
	if left := c.cpu - time.Since(s.since); left > 0 {
		return left
	}
	p.Signal(syscall.SIGUSR1)
	return c.cpu / 10
}

// moveUp starts the clocks again of the calls in other workers that can have waited for a call that
// has ended, for example in the queue of a server. It is the first rule of package timelimit, for code that blocks.
func (h *Host) moveUp(ended *call) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		// Calls that begin at about the same time reach the queue in any order.
		if len(s.sent) > 0 && s.front().code == ended.code && ended.began.Sub(s.since) < ended.limit/10 {
			s.front().moved = time.Now()
		}
	}
}
