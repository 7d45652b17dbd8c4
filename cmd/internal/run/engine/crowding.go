package engine

import (
	"context"
	"sync/atomic"
	"time"
)

// This file gets idle sessions out of the way of a limit that nobody has declared, such as a pool of browsers in a
// user's class. Such a limit shows as a reset that fails or does not return.

const (
	// A source stands still if none of its rollouts gets a session within standstillTime and slowResets times its first reset.
	standstillTime = 3 * time.Second
	slowResets     = 4
	// crowdedTime is how long no session is kept after that.
	crowdedTime = time.Minute
)

// crowding says when no session may be kept. It holds for all sources, because they can share a service.
type crowding struct {
	// kept counts the sessions that became idle, and gone those that were then taken over or closed.
	kept, gone atomic.Int64
	// needRoom counts the expansions that play again without idle sessions beside them.
	needRoom atomic.Int64
	// until belongs to the goroutine of the engine.
	until time.Time
}

func (c *crowding) keepsNone() bool { return c.needRoom.Load() > 0 || time.Now().Before(c.until) }

func (c *crowding) hasIdle() bool { return c.gone.Load() < c.kept.Load() }

// openings follows how the expansions of a source get their sessions.
type openings struct {
	// reported says that the player tells of them. An agent program does not.
	reported atomic.Bool
	// open counts the expansions that play and have a session.
	open atomic.Int64
	// firstReset is a time.Duration.
	firstReset atomic.Int64
	// moved is when the source was last seen not to stand still. It belongs to the goroutine of the engine.
	moved time.Time
}

// opened notes that the present try has a session.
func (at *start) opened(reset time.Duration) {
	at.openings.reported.Store(true)
	at.openings.firstReset.CompareAndSwap(0, int64(reset))
	if !at.hasSession.Swap(true) {
		at.openings.open.Add(1)
	}
}

// noteStandstill stops the keeping of sessions if all rollouts of a source have waited too long for one.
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

// makeRoom waits until no session is idle, and lets none be kept until the expansion ends. It reports false if idle
// sessions cannot have been in the way of the present try.
func (e *engine) makeRoom(ctx context.Context, at *start) bool {
	c := &e.crowding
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
