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

// usualGroup is the size that is assumed for a group of rollouts. An idle pool keeps so many rollouts together on one
// server. It is also the usual minimum of requests in a round over which cache hits are judged.
const usualGroup = 16

// Pool shares conversations among servers of type S. It is safe for concurrent use.
type Pool[S any] struct {
	now func() time.Time
	// upCount is the number of servers that are up, for readers without the lock.
	upCount atomic.Int32

	// mu guards the remaining fields, and all members and conversations.
	mu sync.Mutex
	up []*Member[S]
	// seenBy has, under the hash of a task's name, the servers that remember prefixes of that task.
	seenBy map[uint64][]*Member[S]
	// waiting has the conversations that have a request but are not admitted to any server, with the highest rank on
	// top.
	waiting rankHeap[S]
	// cachesFull says that a server has a free slot for the first waiting conversation, but that the conversation fits
	// into no cache.
	cachesFull bool
	// changesSinceRerank counts the calls of [Pool.rerankWaiting] since it last renewed the ranks.
	changesSinceRerank int
	tasks              tasks
	lengths            lengths
	averages
	// open counts the open requests. allowedOpen is their limit: maxOpen, or less after [Pool.Share].
	open, allowedOpen, maxOpen int
	// lastEnd is the time at which the last request ended.
	lastEnd time.Time
	// shareOf returns the part of a server that belongs to this pool.
	shareOf func(S) float64
	// flushes counts the calls of [Pool.Flushed].
	flushes int
	// interrupted says that conversations were in progress at the last update of the weights.
	interrupted bool
	// fixedSize is the cache size that was set with [Pool.FixCacheSize].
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
	// saturating estimates how many tokens the residents hold when their running requests fill the GPU's cache. 0 is
	// unknown.
	saturating float64
	hits       hits
	rate       rate
	// seen has the prefixes of the server's recent requests, including conversations that are no longer residents.
	seen prefixes
	// uncached says that the server has no prefix cache, so seen stays empty.
	uncached bool
	// queue has the residents that wait for a slot.
	queue fifo[S]
	// upOrder and lastGrant are the values of the pool's counter when the server came up, and when it last got a
	// request.
	upOrder, lastGrant uint64
}

// New returns a pool that has at most maxOpen open requests, and reads the time from now.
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

// Member returns a new member of the pool for a server. It takes no requests until [Member.Up] is called.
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
		// The server may be another process than before, so all that the pool has learned about it is dropped. Earlier
		// requests can still be open, and will be released.
		m.requestLimit = requestLimit{open: m.open, limit: limit, foreignShare: 1 - p.shareOf(m.Server)}
		m.capacity = newCapacity(tokens, p.fixedSize)
		m.hits = hits{}
		m.rate = rate{}
		m.saturating = 0
	})
}

// Uncached tells the pool that the server has no prefix cache, until the server next goes down. A group then gains
// nothing from staying together on it.
func (m *Member[S]) Uncached() { m.pool.change(func() { m.uncached = true }) }

// Down takes a server out of use. Its conversations go to other servers, and the pool forgets its prefixes.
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

	// While no server is up, each request fails with ErrEmpty. Its caller knows how long to wait for an outage.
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
