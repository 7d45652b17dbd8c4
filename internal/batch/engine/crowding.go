package engine

import (
	"context"
	"sync/atomic"
	"time"
)

// This file closes idle sessions when they use up a limit that nobody has declared, such as a pool of browsers in a
// user's class. Such a limit shows as a reset that fails or does not return.

const (
	// A source stands still if none of its rollouts gets a session for standstillTime, plus slowResets times the
	// duration of its first reset.
	standstillTime = 3 * time.Second
	slowResets     = 4
	// crowdedTime is how long the engine keeps no idle session after a source has stood still.
	crowdedTime = time.Minute
)

// crowding says when the engine must keep no idle session, because idle sessions may block new ones. It holds for all
// sources, because they can share a service.
type crowding struct {
	// kept counts the sessions that have become idle. gone counts the idle sessions that were taken over or closed.
	kept, gone atomic.Int64
	// needRoom counts the expansions that are tried again after all idle sessions were closed. No session is kept while
	// one of them plays.
	needRoom atomic.Int64
	// until is the time before which no idle session is kept. Only the engine's goroutine may use it.
	until time.Time
}

func (c *crowding) keepsNone() bool { return c.needRoom.Load() > 0 || time.Now().Before(c.until) }

func (c *crowding) hasIdle() bool { return c.gone.Load() < c.kept.Load() }

// openings tracks whether the expansions of a source get their sessions of the environment, to detect a standstill.
type openings struct {
	// reported says that the source's player reports when it has opened a session. An agent program does
	// not report that.
	reported atomic.Bool
	// open counts the expansions that play and have a session.
	open atomic.Int64
	// firstReset is how long the first reset of the environment took, as a time.Duration.
	firstReset atomic.Int64
	// moved is the last time at which the source was seen to make progress. Only the engine's goroutine may use it.
	moved time.Time
}

// opened records that the current try of an expansion has got its session. reset is how long the
// environment's reset took.
func (at *expansionRun) opened(reset time.Duration) {
	at.openings.reported.Store(true)
	at.openings.firstReset.CompareAndSwap(0, int64(reset))
	if !at.hasSession.Swap(true) {
		at.openings.open.Add(1)
	}
}

// noteStandstill stops the engine from keeping idle sessions for a while, if all rollouts of a source have waited too
// long for a session.
func (e *engine) noteStandstill() {
	now := time.Now()
	for _, s := range e.sources {
		o := &s.openings
		if !o.reported.Load() || o.open.Load() > 0 || s.sessions.playing() == 0 {
			o.moved = now
		}
		if now.Sub(o.moved) >= standstillTime+slowResets*time.Duration(o.firstReset.Load()) {
			e.crowding.until = now.Add(crowdedTime)
		}
	}
}

// makeRoom waits until all idle sessions are closed, and lets none be kept until the expansion ends. It reports false
// if idle sessions cannot have caused the failure of the current try.
func (e *expander) makeRoom(ctx context.Context, at *expansionRun) bool {
	c := e.crowding
	if at.hasRoom || c.kept.Load() == at.goneBefore {
		return false
	}
	at.hasRoom = true
	c.needRoom.Add(1)
	for c.hasIdle() {
		select {
		case <-time.After(idleTick):
		case <-ctx.Done():
			return false
		}
	}
	return true
}
