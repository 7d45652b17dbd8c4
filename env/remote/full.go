package remote

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"focus/env/internal/timelimit"
	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
)

// ErrFull is returned by the functions of a [Protocol] when the server has no free session.
var ErrFull = errors.New("the server has no free session")

// capacityTime is how long a full server's number of sessions counts as its limit. Other programs may free theirs.
const capacityTime = time.Minute

// capacity is the most sessions that a server has given this environment since it was found full.
type capacity struct {
	mu    sync.Mutex
	most  int
	until time.Time
}

// refused notes that the server is full while so many sessions are open.
func (c *capacity) refused(open int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Without a session of this environment, the refusal says nothing about how many it can get.
	if now := time.Now(); open > 0 && now.After(c.until) {
		c.most = open
		c.until = now.Add(capacityTime)
	}
}

// reached notes that so many sessions are open.
func (c *capacity) reached(open int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.most = max(c.most, open)
}

// maxSessions returns the limit that the server has shown, or else that of the job.
func (e *Env) maxSessions() int {
	c := &e.capacity
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().Before(c.until) {
		return c.most
	}
	return e.cfg.Sessions
}

// whenFree asks for a session, and asks again as long as the server has none. If none of its
// sessions belongs to this environment, nobody here will free one, and the server counts as gone.
func (e *Env) whenFree(ctx context.Context, ask func(context.Context) error) error {
	freed := time.Now()
	for retry := 0; ; retry++ {
		err := e.request(ctx, timelimit.Call{Tool: "open"}, ask)
		switch {
		case away(err):
			return blame.Mark(blame.Gone, err)
		case errors.Is(err, context.DeadlineExceeded) && blame.Of(err) == blame.Infrastructure:
			return blame.Mark(blame.Outage, err)
		case !errors.Is(err, ErrFull):
			return err
		case e.sessions.Load() > 0:
			freed = time.Now()
		case time.Since(freed) > e.cfg.Limit():
			return blame.Mark(blame.Gone, fmt.Errorf("%w: other programs use all of them; end these programs, or let the server allow more sessions", err))
		}
		e.capacity.refused(int(e.sessions.Load()))
		if err := (backoff.Doubling{First: 20 * time.Millisecond, Longest: time.Second}).Wait(ctx, retry, 0); err != nil {
			return err
		}
	}
}

// away reports whether a server cannot be reached now. One that accepts the connection and does
// not answer is not away: it has had its time limit already.
func away(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Why == Unreachable && !errors.Is(err, context.DeadlineExceeded)
}

// request calls f with the time limit of a request. An answer counts, however late it is.
func (e *Env) request(ctx context.Context, call timelimit.Call, f func(context.Context) error) error {
	call.Limit = e.cfg.Limit()
	var err error
	answered := false
	_, stopped := e.requests.Run(ctx, call, func(limited context.Context) {
		err = withVerdict(f(limited))
		answered = err == nil || limited.Err() == nil
	})
	if stopped != nil && !answered {
		return stopped
	}
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return fmt.Errorf("no answer within request_time (%s): %w", e.cfg.Limit(), err)
	}
	return err
}
