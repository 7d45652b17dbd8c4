package engine

import (
	"container/list"
	"context"
	"math"
	"slices"
	"sort"
	"time"
)

// This file shares a known limit on sessions among the trees of a source. The oldest tree goes first, so that a few
// trees keep all their sessions. If all took turns, each step would evict a session and replay another.

// idleGrace is how long an idle session may make other expansions wait before it is evicted, beyond the time that its
// replay would take.
const idleGrace = time.Second

// sessions counts a source's open sessions of the environment against its limit. Each expansion that plays takes one
// place, and so does each session that is idle or being closed. Only the engine's goroutine may use it.
type sessions struct {
	// taken counts the source's open sessions, and byTree counts them for each tree that has any.
	taken  int
	byTree map[*openGroup]int
	// idle has each *idleSession, the oldest first.
	idle    list.List
	closing int
	// waiting has the expansions that wait for a session, with the oldest tree first. They do not count against the
	// concurrency, because the expansions that continue the idle sessions need those slots.
	waiting []*expansionRun
}

func (s *sessions) take(a *openGroup) {
	if s.byTree == nil {
		s.byTree = map[*openGroup]int{}
	}
	s.taken++
	s.byTree[a]++
}

func (s *sessions) free(a *openGroup) {
	s.taken--
	s.byTree[a]--
	if s.byTree[a] == 0 {
		delete(s.byTree, a)
	}
}

func (s *sessions) playing() int { return s.taken - s.closing - s.idle.Len() }

// allIdle yields the idle sessions, the oldest first. The caller may evict the one that it gets.
func (s *sessions) allIdle(yield func(*idleSession) bool) {
	for at := s.idle.Front(); at != nil; {
		next := at.Next()
		if !yield(at.Value.(*idleSession)) {
			return
		}
		at = next
	}
}

// maxSessions returns how many sessions of the environment a source may have open at once.
func (e *engine) maxSessions(s *source) int {
	most := math.MaxInt
	if e.LimitsSessions {
		most = e.Concurrency
	}
	// The environment's own limit matters only for a search that branches. Other searches keep no idle session, so
	// their rollouts can just as well wait in the environment.
	if s.can.MaxSessions != nil && e.Strategy.Inner() {
		if n := s.can.MaxSessions(); n > 0 {
			most = min(most, n)
		}
	}
	return most
}

// playOrWait plays an expansion that needs a new session, or queues it if the source has reached its limit of sessions.
func (e *engine) playOrWait(ctx context.Context, at *expansionRun) {
	s := &at.sessions
	if len(s.waiting) == 0 && s.taken < e.maxSessions(at.source) {
		s.take(at.group)
		e.play(ctx, at)
		return
	}
	behind := sort.Search(len(s.waiting), func(i int) bool { return s.waiting[i].group.number > at.group.number })
	s.waiting = slices.Insert(s.waiting, behind, at)
	e.waiting++
}

// sharePlaces starts the waiting expansions of a source as far as its limit of sessions allows, and evicts idle
// sessions for the others.
func (e *engine) sharePlaces(ctx context.Context, from *source) {
	s := &from.sessions
	most := e.maxSessions(from)
	for len(s.waiting) > 0 && s.taken < most && e.mayStart(ctx) {
		at := s.waiting[0]
		s.waiting = slices.Delete(s.waiting, 0, 1)
		e.waiting--
		s.take(at.group)
		e.play(ctx, at)
	}
	for s.idle.Len() > 0 {
		var victim *idleSession
		switch soonFree := most - s.taken + s.closing; {
		case soonFree < 0:
			// More sessions are open than the limit allows. The environment's server has just revealed its limit, and
			// the expansions beyond it already wait there.
			victim = s.idle.Front().Value.(*idleSession)
		case soonFree < len(s.waiting):
			victim = s.victimFor(s.waiting[soonFree].group)
		}
		if victim == nil {
			return
		}
		e.evict(victim)
	}
}

// victimFor chooses the idle session to evict for a tree that needs a new one. It returns nil if the tree must wait. At
// least one session must be idle.
func (s *sessions) victimFor(a *openGroup) *idleSession {
	now := time.Now()
	var youngest *idleSession
	for idle := range s.allIdle {
		if now.Sub(idle.since) >= idleGrace+idle.Cost {
			return idle
		}
		if youngest == nil || idle.group.number > youngest.group.number {
			youngest = idle
		}
	}
	if youngest.group.number > a.number {
		return youngest
	}
	for other := range s.byTree {
		if other.number < a.number {
			// This tree waits for an older tree, which will end and free its sessions.
			return nil
		}
	}
	// The oldest tree never waits, and evicts even its own idle sessions. They may be waiting for this very expansion.
	return youngest
}
