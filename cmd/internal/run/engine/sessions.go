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

// patience is how long an idle session may make others wait, beyond the time that its replay would take.
const patience = time.Second

// sessions has the places of a source. An expansion that plays has one, and so has a session that is idle or
// being closed. Only the goroutine of the engine may use it.
type sessions struct {
	// taken counts the places, and byTree those of each tree that has any.
	taken  int
	byTree map[*active]int
	// idle has each *idleSession, the oldest first.
	idle    list.List
	closing int
	// waiting has the expansions without a place, those of the oldest tree first. They take no part of the
	// concurrency, because the continuations of the idle sessions need that.
	waiting []*start
}

func (s *sessions) take(a *active) {
	if s.byTree == nil {
		s.byTree = map[*active]int{}
	}
	s.taken++
	s.byTree[a]++
}

func (s *sessions) free(a *active) {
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

// maxSessions returns the number of places of a source.
func (e *engine) maxSessions(s *source) int {
	most := math.MaxInt
	if e.LimitsSessions {
		most = e.Concurrency
	}
	// Other searches keep no session, so their rollouts can just as well wait in the environment.
	if s.can.MaxSessions != nil && e.Strategy.Inner() {
		if n := s.can.MaxSessions(); n > 0 {
			most = min(most, n)
		}
	}
	return most
}

// playOrWait plays an expansion that needs a new session, or lets it wait for a place.
func (e *engine) playOrWait(ctx context.Context, at *start) {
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

// sharePlaces plays the expansions that wait as far as there are places, and evicts sessions for the others.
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
			// A server has just shown its limit, and the expansions beyond it already wait there.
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

// victimFor returns the idle session whose place a tree may have, or nil if the tree must wait. Some session is idle.
func (s *sessions) victimFor(a *active) *idleSession {
	now := time.Now()
	var youngest *idleSession
	for idle := range s.allIdle {
		if now.Sub(idle.since) >= patience+idle.Cost {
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
			return nil // that tree will end, and free its places
		}
	}
	// The oldest tree waits for nobody. Its idle sessions may be waiting for this very expansion.
	return youngest
}
