package pool

import (
	"container/list"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"focus/rollout"
)

// ErrEmpty says that no member is up.
var ErrEmpty = errors.New("no server is up")

// Pool shares requests among servers of type S. It is safe for concurrent use.
type Pool[S any] struct {
	mu   sync.Mutex
	up   []*Member[S]
	size atomic.Int32 // len(up)
	// cold are the waiting requests that any member can take.
	cold       list.List
	open, most int
	clock      uint64 // orders requests and grants
}

// Member is one server of a pool.
type Member[S any] struct {
	Server S

	pool *Pool[S]
	admission
	seen     prefixes
	queue    list.List
	lastUsed uint64
}

// waiter is a request without a member.
type waiter[S any] struct {
	keys    []uint64
	avoid   *Member[S]
	since   uint64
	granted chan *Member[S] // nil is sent if no member is up
	queue   *list.List
	at      *list.Element
}

// New returns a pool with at most this many open requests.
func New[S any](most int) *Pool[S] { return &Pool[S]{most: most} }

// Member returns a member that is down.
func (p *Pool[S]) Member(server S) *Member[S] { return &Member[S]{Server: server, pool: p} }

// Len returns how many members are up.
func (p *Pool[S]) Len() int { return int(p.size.Load()) }

// Acquire waits for a member, which the caller must release. A retry names the one to avoid.
func (p *Pool[S]) Acquire(ctx context.Context, session string, prompt rollout.Tokens, avoid *Member[S]) (*Member[S], error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	w := &waiter[S]{avoid: avoid, granted: make(chan *Member[S], 1)}
	if p.Len() > 1 {
		w.keys = keysOf(session, prompt)
	}
	p.change(func() {
		p.clock++
		w.since = p.clock
		p.place(w)
	})
	select {
	case m := <-w.granted:
		if m == nil {
			return nil, ErrEmpty
		}
		return m, nil
	case <-ctx.Done():
	}
	p.change(w.leave)
	select {
	case m := <-w.granted:
		if m != nil {
			m.Release()
		}
	default:
	}
	return nil, ctx.Err()
}

// Release ends a request.
func (m *Member[S]) Release() {
	m.pool.change(func() {
		m.open--
		m.pool.open--
	})
}

// Up lets the member take requests, at first up to limit at once. It does nothing to one that is up.
func (m *Member[S]) Up(limit int) {
	p := m.pool
	p.change(func() {
		if !slices.Contains(p.up, m) {
			p.up, m.admission = append(p.up, m), admission{open: m.open, limit: limit}
		}
	})
}

// Down gives the requests that wait for the member to others, and forgets its prefixes.
func (m *Member[S]) Down() {
	p := m.pool
	p.change(func() {
		p.up, m.seen = slices.DeleteFunc(p.up, func(o *Member[S]) bool { return o == m }), prefixes{}
		for m.queue.Len() > 0 {
			p.place(m.queue.Front().Value.(*waiter[S]))
		}
		for len(p.up) == 0 && p.cold.Len() > 0 {
			p.place(p.cold.Front().Value.(*waiter[S]))
		}
	})
}

// change calls f under the lock, and then starts all requests that can start.
func (p *Pool[S]) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	p.size.Store(int32(len(p.up)))
	for p.open < p.most && p.step() {
	}
}

func (w *waiter[S]) leave() {
	if w.queue != nil {
		w.queue.Remove(w.at)
		w.queue = nil
	}
}

func (w *waiter[S]) enter(queue *list.List) {
	w.leave()
	w.queue, w.at = queue, queue.PushBack(w)
}
