package timelimit

import (
	"context"
	"errors"
	"time"
)

// maxDrain is how many further time limits a call may keep running after it was late together with other calls. Most
// servers go on with a call that was given up, and the next try would wait behind it.
const maxDrain = 7

// youngDivisor gives the time for which a new call counts as young, so that its clock needs no updates: its limit
// divided by this number. That time must be shorter than a tenth of the limit, within which [Gate.restartClocks] counts
// calls as begun together.
const youngDivisor = 12

// clock is the context of a running tool call, with the state of its time limit. The mutex of the gate guards the
// fields that change.
type clock struct {
	context.Context
	Call
	cancel context.CancelCauseFunc
	timer  *time.Timer
	key    uint64
	// before is the record of an equal call that was late before this one began, if there was one.
	before record
	// began is when the call began, and since is when its time limit last started to run.
	began, since time.Time
	// crowd is the most calls that have run at once since this call's time limit last started to run.
	crowd int
	// overtaken says that a later call of the same tool has answered quickly.
	overtaken bool
	// crowded says that the call has reached its time limit, and that other calls can be the reason.
	crowded bool
}

// Deadline returns the earliest time at which the call can reach its limit.
func (c *clock) Deadline() (time.Time, bool) {
	own := c.began.Add(c.Limit)
	if outer, ok := c.Context.Deadline(); ok && outer.Before(own) {
		return outer, true
	}
	return own, true
}

func (c *clock) Err() error {
	err := c.Context.Err()
	if err != nil && errors.Is(context.Cause(c.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

// quick reports whether a call that ends now has used less than a quarter of its limit.
func (c *clock) quick(now time.Time) bool { return now.Sub(c.began) < c.Limit/4 }

func (g *Gate) start(ctx context.Context, call Call, key uint64) *clock {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	c := &clock{Call: call, key: key, before: g.late[key], began: now, since: now}
	c.Context, c.cancel = context.WithCancelCause(ctx)
	c.timer = time.AfterFunc(call.Limit/youngDivisor, func() { g.onTimer(c) })
	g.young[c] = true
	for _, other := range g.watched {
		other.crowd = max(other.crowd, g.running())
	}
	return c
}

func (g *Gate) running() int { return len(g.young) + len(g.watched) }

// watch moves a call from the young calls, whose clocks are not kept up to date, to the watched ones, and updates its
// clock.
func (g *Gate) watch(c *clock) {
	if !g.young[c] {
		return
	}
	delete(g.young, c)
	g.watched = append(g.watched, c)
	c.crowd = g.running()
	if g.lastEnd.After(c.since) {
		c.since = g.lastEnd
	}
}

// onTimer handles a call whose timer has run out: it cancels the call, or gives it more time.
func (g *Gate) onTimer(c *clock) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.late) >= maxRecords {
		clear(g.late)
	}
	g.watch(c)
	switch left := c.Limit - time.Since(c.since); {
	case c.Err() != nil:
		// The call is already cancelled.
	case c.crowded:
		// The extra time that the call got because it was late together with others is over too.
		c.cancel(context.DeadlineExceeded)
	case left > 0:
		// The call has time left: the timer only marked the end of its youth, or its clock has started again since.
		c.timer.Reset(left)
	case c.Unchosen:
		c.cancel(context.DeadlineExceeded)
	case c.crowd == 1:
		// The call ran alone, so it has waited in no queue. It is late by itself, as an endless loop is.
		g.late[c.key] = record{crowd: 1}
		c.cancel(context.DeadlineExceeded)
	case c.overtaken || g.late[c.key].crowd == 1:
		// The call is late by itself: later calls got through, so no queue holds it, or an equal call was late when it
		// ran alone.
		c.cancel(context.DeadlineExceeded)
	default:
		// If 8 calls share one processor, all can be late although each alone is quick. So the call gets no
		// result, and runs alone the next time. It may go on for now, so that the server finishes it first.
		c.crowded = true
		g.late[c.key] = record{crowd: c.crowd}
		c.timer.Reset(time.Duration(min(c.crowd-1, maxDrain)) * c.Limit)
	}
}
