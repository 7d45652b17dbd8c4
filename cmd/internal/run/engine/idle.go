package engine

import (
	"container/list"
	"time"

	"focus/agent"
	"focus/internal/replay"
	"focus/search"
)

// This file keeps the session at the end of an expansion until the first continuation takes it over. Idle sessions are
// a cache: closing one costs a replay, and changes no row.

const (
	// maxIdleTime is how long a session is kept. A service may forget an older one without a sign.
	maxIdleTime = time.Minute
	// A source keeps up to idlePerRollout sessions for each rollout that may play. A best-first search
	// would otherwise keep one for its whole frontier.
	idlePerRollout = 4
	// idleTick is how often the engine looks at the idle sessions.
	idleTick = 100 * time.Millisecond
)

// idleSession is a kept session that no expansion has taken yet.
type idleSession struct {
	*replay.Kept
	group  *active
	ticket int
	since  time.Time
	// node is nil until the result of the ticket has joined the tree.
	node  *search.Node
	place *list.Element
}

// keep takes the session that an expansion has left.
func (e *engine) keep(a *active, ticket int, kept *replay.Kept) {
	idle := &idleSession{Kept: kept, group: a, ticket: ticket, since: time.Now()}
	all := &a.sessions.idle
	idle.place = all.PushBack(idle)
	if a.idle == nil {
		a.idle = map[int]*idleSession{}
	}
	a.idle[ticket] = idle
	e.crowding.kept.Add(1)
	switch {
	case e.crowding.keepsNone():
		e.evict(idle)
	case all.Len() > idlePerRollout*e.concurrency():
		e.evict(all.Front().Value.(*idleSession))
	}
}

// idleAt returns the idle session of a node, or nil. Only the last node of an expansion can have one.
func (a *active) idleAt(n *search.Node) *idleSession {
	if idle := a.idle[n.Expansion.Ticket]; idle != nil && n.ID != search.Root && idle.IsAt(&n.State) {
		return idle
	}
	return nil
}

func (s *idleSession) remove() {
	s.group.sessions.idle.Remove(s.place)
	delete(s.group.idle, s.ticket)
}

// handOver gives an expansion the idle session of its node, and reports whether there is one.
func (e *engine) handOver(at *start, from *search.Node) bool {
	idle := at.group.idleAt(from)
	if idle == nil {
		return false
	}
	idle.remove()
	e.crowding.gone.Add(1)
	at.handover.From.Store(idle.Kept)
	return true
}

// evict closes an idle session. That can take seconds, and its place is free only afterwards.
func (e *engine) evict(idle *idleSession) {
	idle.remove()
	s := &idle.group.sessions
	s.closing++
	e.beside(1, func() func() {
		closeKept(idle.Kept)
		return func() {
			s.closing--
			s.free(idle.group)
			e.crowding.gone.Add(1)
		}
	})
}

// closeKept closes a session, if there is one. Like an error, a panic of Close cannot change what the rollout did.
//
//go:noinline
func closeKept(kept *replay.Kept) {
	if kept == nil {
		return
	}
	defer func() { _ = recover() }()
	agent.Release(kept.State)
}

// evictUnneeded closes the sessions of the nodes that a search will not continue.
func (e *engine) evictUnneeded(a *active) {
	for tree := a.search.Tree(); a.knownNodes < tree.Len(); a.knownNodes++ {
		n := tree.Node(search.NodeID(a.knownNodes))
		if idle := a.idleAt(n); idle != nil {
			idle.node = n
		}
	}
	for _, idle := range a.idle {
		if idle.node != nil && !a.search.MayContinue(idle.node) {
			e.evict(idle)
		}
	}
}

// evictAt closes the idle sessions of some nodes.
func (e *engine) evictAt(a *active, nodes []*search.Node) {
	for _, n := range nodes {
		if idle := a.idleAt(n); idle != nil {
			e.evict(idle)
		}
	}
}

// evictWhere closes the idle sessions of all sources that meet a condition.
func (e *engine) evictWhere(meets func(*idleSession) bool) {
	for _, s := range e.sources {
		for idle := range s.sessions.allIdle {
			if meets(idle) {
				e.evict(idle)
			}
		}
	}
}

// evictOld closes the sessions that are too old or in the way, and those of trees that were given up.
func (e *engine) evictOld() {
	e.noteStandstill()
	all := e.crowding.keepsNone()
	e.evictWhere(func(idle *idleSession) bool {
		return all || !e.open[idle.group] || time.Since(idle.since) >= maxIdleTime
	})
}

// whileIdle returns the channel of a ticker, or nil if no session is idle.
func (e *engine) whileIdle(t *time.Ticker) <-chan time.Time {
	if !e.crowding.hasIdle() {
		return nil
	}
	return t.C
}
