package pool

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// ErrEmpty says that no member is up.
var ErrEmpty = errors.New("no server is up")

// usualGroup is the size that is assumed for a group of rollouts. An idle pool keeps so many together on one
// member. It is also the least number of requests in a round of hits.
const usualGroup = 16

// Pool shares conversations among servers of type S. It is safe for concurrent use.
type Pool[S any] struct {
	now func() time.Time
	// upCount is len(up), for readers without the lock.
	upCount atomic.Int32

	// mu guards the rest, and all members and conversations.
	mu sync.Mutex
	up []*Member[S]
	// seenBy has, by the salt of a task, the members with that salt in their prefixes.
	seenBy map[uint64][]*Member[S]
	// waiting has the conversations with a request and without a home, the highest rank on top.
	waiting rankHeap[S]
	// cachesFull says that there is a free slot for the first of them, but it fits into no cache.
	cachesFull bool
	// changesSinceRerank is for [Pool.rerankWaiting].
	changesSinceRerank int
	tasks              tasks
	lengths            lengths
	averages
	// open counts the open requests. allowedOpen is their limit: maxOpen, or less after [Pool.Share].
	open, allowedOpen, maxOpen int
	// shareOf returns the part of a server that belongs to this pool.
	shareOf func(S) float64
	// flushes counts the calls of [Pool.Flushed].
	flushes int
	// interrupted says that there were residents at the last one.
	interrupted bool
	// fixedSize is the argument of [Pool.FixCacheSize].
	fixedSize int
	// counter grows with each new member, conversation, request and grant, and so gives their order.
	counter uint64
}

// Member is one server of a pool.
type Member[S any] struct {
	Server S

	pool *Pool[S]
	requestLimit
	cache[S]
	// saturating is what the residents hold when their running requests fill the GPU's cache; 0 is unknown.
	saturating float64
	hits       hits
	rate       rate
	// seen has the prefixes of its recent requests, also of conversations that are no residents any more.
	seen prefixes
	// uncached says that the server has no prefix cache, so seen stays empty.
	uncached bool
	// queue has the residents that wait for a slot.
	queue fifo[S]
	// upOrder and lastGrant are the pool's counter when it came up, and at its last grant.
	upOrder, lastGrant uint64
}

// New returns a pool with at most this many open requests, and with a clock.
func New[S any](maxOpen int, now func() time.Time) *Pool[S] {
	return &Pool[S]{
		now:         now,
		maxOpen:     maxOpen,
		allowedOpen: maxOpen,
		shareOf:     func(S) float64 { return 1 },
		seenBy:      map[uint64][]*Member[S]{},
		tasks:       tasks{active: map[string]*task{}, resting: map[string]*task{}},
		lengths:     lengths{lastEpoch: map[uint64]float32{}},
	}
}

// Share limits the pool to a number of open requests, and to a part of each server.
func (p *Pool[S]) Share(requests int, shareOf func(S) float64) {
	p.change(func() {
		p.allowedOpen = min(p.maxOpen, requests)
		p.shareOf = shareOf
		for _, m := range p.up {
			m.foreignShare = 1 - shareOf(m.Server)
		}
	})
}

// FixCacheSize sets the size of each member's cache, whatever the servers tell or show. With a negative size,
// no conversation waits for room. With 0, the pool finds the size. Call it before a member is up.
func (p *Pool[S]) FixCacheSize(tokens int) { p.change(func() { p.fixedSize = tokens }) }

// Member returns a member that is down.
func (p *Pool[S]) Member(server S) *Member[S] {
	m := &Member[S]{Server: server, pool: p}
	m.blocks = map[uint64]int32{}
	m.residents.lowestOnTop = true
	return m
}

// Len returns how many members are up.
func (p *Pool[S]) Len() int { return int(p.upCount.Load()) }

// Tick lets the pool see that time has passed, so that a waiting conversation can take the tokens of
// one that has been idle for too long.
func (p *Pool[S]) Tick() { p.change(func() {}) }

// Up lets the member take requests, at first up to limit at once. tokens is the size of its cache; 0 is
// unknown. Up does nothing to a member that is up.
func (m *Member[S]) Up(limit, tokens int) {
	p := m.pool
	p.change(func() {
		if slices.Contains(p.up, m) {
			return
		}
		p.up = append(p.up, m)
		p.counter++
		m.upOrder = p.counter
		// It may be another process than before, so all that was learned is dropped. Requests from before
		// can still be open, and will be released.
		m.requestLimit = requestLimit{open: m.open, limit: limit, foreignShare: 1 - p.shareOf(m.Server)}
		m.capacity = newCapacity(tokens, p.fixedSize)
		m.hits = hits{}
		m.rate = rate{}
		m.saturating = 0
	})
}

// Uncached says that the server keeps no prefixes, until the member is down. A group then gains nothing from
// staying together on it.
func (m *Member[S]) Uncached() { m.pool.change(func() { m.uncached = true }) }

// Down gives the member's conversations to others, and forgets its prefixes.
func (m *Member[S]) Down() {
	p := m.pool
	p.change(func() {
		p.up = slices.DeleteFunc(p.up, func(o *Member[S]) bool { return o == m })
		m.forgetPrefixes()
		m.uncached = false
		for m.residents.Len() > 0 {
			m.residents.top().evict()
		}
	})
}

// change calls f under the lock, and then starts all requests that can start.
func (p *Pool[S]) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	p.upCount.Store(int32(len(p.up)))

	// Without a member, each request fails with ErrEmpty. Its caller knows how long to wait for an outage.
	for len(p.up) == 0 && p.waiting.Len() > 0 {
		c := p.waiting.top()
		c.withdraw()
		c.onGrant(nil)
	}

	p.cachesFull = false
	for p.open < p.allowedOpen {
		if !p.step() {
			break
		}
	}
}
