package engine

import (
	"container/list"
	"time"

	"focus/agent"
	"focus/internal/resume/replay"
	"focus/search"
)

// This file keeps the session at the end of an expansion until the first continuation takes it over. Idle sessions are
// a cache: closing one costs a replay, and changes no row.

const (
	// maxIdleTime is how long an idle session is kept. A service may forget an older one without a sign.
	maxIdleTime = time.Minute
	// idlePerRollout is the number of idle sessions that a source may keep for each rollout that may play. A best-first
	// search would otherwise keep one for each node of its frontier.
	idlePerRollout = 4
	// idleTick is how often the engine looks at the idle sessions.
	idleTick = 100 * time.Millisecond
)

// idleSession is a session of the environment that an expansion has left open, and that no continuation
// has taken over yet.
type idleSession struct {
	*replay.Kept
	group  *openGroup
	ticket int
	since  time.Time
	// node is the node at which the session stands. It is nil until the result of its expansion has joined the tree.
	node  *search.Node
	place *list.Element
}

// keep stores the session that an expansion has left as an idle one. It evicts a session if too many are idle.
func (e *engine) keep(a *openGroup, ticket int, kept *replay.Kept) {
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
func (a *openGroup) idleAt(n *search.Node) *idleSession {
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
func (e *engine) handOver(at *expansionRun, from *search.Node) bool {
	idle := at.group.idleAt(from)
	if idle == nil {
		return false
	}
	idle.remove()
	e.crowding.gone.Add(1)
	at.handover.From.Store(idle.Kept)
	return true
}

// evict closes an idle session in the background. Closing can take seconds, and the session counts against the limit
// until it is closed.
func (e *engine) evict(idle *idleSession) {
	idle.remove()
	s := &idle.group.sessions
	s.closing++
	e.inBackground(1, func() func() {
		closeKept(idle.Kept)
		return func() {
			s.closing--
			s.free(idle.group)
			e.crowding.gone.Add(1)
		}
	})
}

// closeKept closes a kept session, which may be nil. It ignores an error or a panic of Close, which cannot change what
// the rollout did.
//
//go:noinline
func closeKept(kept *replay.Kept) {
	if kept == nil {
		return
	}
	defer func() { _ = recover() }()
	agent.Release(kept.State)
}

// evictUnneeded closes the idle sessions at the nodes that a search will not continue.
func (e *engine) evictUnneeded(a *openGroup) {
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
func (e *engine) evictAt(a *openGroup, nodes []*search.Node) {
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

// evictOld closes the idle sessions that are too old, that may block new sessions, or whose tree was given up.
func (e *engine) evictOld() {
	e.noteStandstill()
	all := e.crowding.keepsNone()
	e.evictWhere(func(idle *idleSession) bool {
		return all || !e.open[idle.group] || time.Since(idle.since) >= maxIdleTime
	})
}

// whileIdle returns the channel of a ticker while some session is idle. Otherwise it returns nil, so that
// the engine is not woken.
func (e *engine) whileIdle(t *time.Ticker) <-chan time.Time {
	if !e.crowding.hasIdle() {
		return nil
	}
	return t.C
}
