package python

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"focus/internal/fault/notice"
)

// starved reports whether the worker ran out of memory, file descriptors or threads in the call.
func (a answer) starved() bool { return bytes.HasSuffix(a.line, []byte(`"starved": true}`+"\n")) }

// confirmAnswer returns the answer that counts for a call. A call that ends its worker, or finds it out of memory,
// may only be the last of many that leak. So it is to blame only if it does the same in a new worker that
// has played nothing else.
func (h *Host) confirmAnswer(ctx context.Context, c *call, a answer) answer {
	if c.repeat == nil || !a.ended && !a.starved() {
		return a
	}
	if h.inCaller() { // no new worker can show whether the reply is the cause
		return answer{err: &Error{part: "python", kind: kindJob, text: "your Python process ran out of memory, files or threads. If a reply can cause that, put this code into a file"}}
	}
	select {
	case h.trial <- struct{}{}: // one at a time: the machine may be short of memory
	case <-ctx.Done():
		return answer{err: ctx.Err()}
	}
	// If the worker is already retired, an earlier call has shown that it leaks. That needs no second proof.
	fresh := answer{}
	retired := !a.ended && h.retired(c)
	if !retired {
		fresh = h.alone(ctx, c)
	}
	failsAlone := fresh.ended || fresh.starved()
	// The worker still lives, but it is short of something and would fail the next calls too.
	if !failsAlone && !a.ended && ctx.Err() == nil {
		h.retire(c)
	}
	<-h.trial
	switch {
	case ctx.Err() != nil:
		return answer{err: ctx.Err()}
	case failsAlone:
		// The call itself is the cause, for example a reply whose code asks for 100 GB. Its first answer stands.
		if a.ended && c.deadly != "" {
			h.mu.Lock()
			h.deadly[c.deadly]++
			h.mu.Unlock()
		}
		return a
	case c.home == nil && retired:
		// The call needs no session, so any worker can answer it. It was not repeated above.
		return h.confirmAnswer(ctx, c, h.exchange(ctx, c))
	case c.home == nil:
		// The call needs no session, so the answer of the new worker is as good as any.
		return fresh
	}
	// The session is lost with its worker. The error is marked as innocent, so the rollout is played
	// again and the policy gets no bad reward for a leak.
	// A scheduler sends SIGTERM to all processes of a job, which is no sign of a leak.
	if !a.terminated {
		c.code.warn(notice.PythonOverloaded, "leak", "a Python worker ended or ran out of memory in a call that works in a new one, so the code may leak. Its rollouts are run again, fewer at once; see python.log")
	}
	if e, ok := errors.AsType[*Error](a.err); ok {
		return answer{err: &Error{part: e.part, kind: kindLost, text: e.text, innocent: true}}
	}
	return answer{err: &Error{part: "python", kind: kindLost, text: "the Python worker ran out of memory, files or threads", innocent: true}}
}

// alone repeats a call in a new worker that runs nothing else, after replaying the history of the call's session.
func (h *Host) alone(ctx context.Context, c *call) (a answer) {
	own := New(Config{Interpreter: h.cfg.Interpreter, Workers: 1, Limit: h.cfg.Limit})
	h.mu.Lock()
	own.loaded = slices.Clone(h.loaded)
	own.grace = h.grace
	own.tick = h.tick
	h.mu.Unlock()
	own.LogTo(&h.printed)
	defer func() { _ = own.Close() }()
	if err := own.start(1); err != nil {
		return answer{err: err}
	}
	send := func(f frame) answer {
		f.Threads = cap(c.code.threads) > 0
		one, err := f.call(c.limit, c.what)
		if err != nil {
			return answer{err: err}
		}
		one.home = own.slots[0]
		one.life = 1
		return own.exchange(ctx, one)
	}
	var sessions []string
	for _, f := range c.repeat() {
		sessions = append(sessions, f.Session, f.To)
		a = send(f)
		if a.err != nil {
			return a
		}
	}
	slices.Sort(sessions)
	for _, name := range slices.Compact(sessions) {
		send(frame{Op: "close", Session: name})
	}
	return a
}

// retired reports whether the worker that answered a call has ended, or has been told to.
func (h *Host) retired(c *call) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return c.at.life != c.life || c.at.retired == c.life
}

// retire tells the worker that answered a call to close its sessions and end, once it has answered the frames that it
// already has.
func (h *Host) retire(c *call) {
	h.mu.Lock()
	defer h.mu.Unlock()
	last, err := frame{Op: "retire"}.call(c.limit, "the end of a worker")
	s := c.at
	if err != nil || h.closed || s.life != c.life || s.retired == c.life {
		return
	}
	last = h.reload(s, last)
	last.patience = importLimit // each session has its own limit
	s.retired = c.life
	s.own = slices.Insert(s.own, 0, last)
	h.fill(s)
}
