package timelimit

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"focus/internal/fault/blame"
	"focus/internal/resume/outside"
)

// ErrCrowded says that other calls may be the reason why a call was late.
var ErrCrowded = blame.Mark(blame.Neighbour, errors.New("a call reached its time limit together with others: lower run.concurrency, or raise the limit"))

const (
	// capacity is the sum of the shares of all calls that may run at once. A call that runs alone takes all of it.
	capacity = 1 << 30
	// maxRecords is how many late calls are remembered.
	maxRecords = 1 << 16
)

// Own is the time limit to give for a tool that enforces its limit itself, and returns when its context ends. Such a
// tool needs no gate, and no goroutine of its own.
const Own = outside.OwnTime

// Safety is the time limit of a call for which nobody has chosen one. It only keeps a job from hanging, so it lies far
// above what a tool, a step or a reward ordinarily waits.
const Safety = 5 * time.Minute

// Call describes a tool call and its time limit. Equal calls have the same Tool and Input.
type Call struct {
	Tool  string
	Input []byte
	Limit time.Duration
	// Unchosen says that Limit is a safety limit. The gate then only ends the call, and a [blame.Ledger] judges it.
	Unchosen bool
}

// Gate runs the tool calls that go to one server, and enforces their time limits. The zero Gate is ready, and safe for
// concurrent use.
type Gate struct {
	once   sync.Once
	seed   maphash.Seed
	shares *semaphore.Weighted

	mu sync.Mutex
	// A running call is in young for the first part of its time limit, and in watched after that. The end of any call
	// starts the clocks of all young calls again. They share the time lastEnd for that, so the cost of a call does not
	// grow with their number.
	young   map[*clock]bool
	watched []*clock
	lastEnd time.Time
	// maxRunning is how many calls may run at once.
	maxRunning float64
	// late has a record of each call that has reached its time limit, under the hash of its tool and input.
	late map[uint64]record
}

type record struct {
	// crowd is how many calls ran when this one reached its time limit. With 1 the call was late by itself.
	crowd int
	// took is how long the late call took until its answer came, or 0 if none came.
	took time.Duration
}

// Run calls f with a context that ends at the time limit. It returns how long the call is known to have waited. After
// an error, which is [ErrCrowded] or the error of ctx, the result of f does not count.
func (g *Gate) Run(ctx context.Context, call Call, f func(context.Context)) (waited time.Duration, err error) {
	// Outside a job nobody would retry a call that was late because of other calls, so the time limit is a plain one.
	if !blame.InJob(ctx) {
		ctx, cancel := context.WithTimeout(ctx, call.Limit)
		defer cancel()
		f(ctx)
		return 0, nil
	}
	g.once.Do(g.init)
	asked := time.Now()
	key := maphash.String(g.seed, call.Tool)*31 + maphash.Bytes(g.seed, call.Input)
	share := g.share(key)
	if err := g.shares.Acquire(ctx, share); err != nil {
		return 0, err
	}
	if less := g.share(key); less < share { // an equal call has run alone meanwhile
		g.shares.Release(share - less)
		share = less
	}
	defer g.shares.Release(share)
	c := g.start(ctx, call, key)
	f(c)
	if busy := g.stop(c, share); busy > 0 {
		select {
		case <-time.After(busy):
		case <-ctx.Done():
		}
	}
	switch {
	case c.crowded:
		return 0, ErrCrowded
	case time.Since(c.began) > call.Limit:
		return c.since.Sub(asked), nil
	}
	return c.began.Sub(asked), nil
}

func (g *Gate) init() {
	g.seed = maphash.MakeSeed()
	g.shares = semaphore.NewWeighted(capacity)
	g.maxRunning = capacity
	g.late = map[uint64]record{}
	g.young = map[*clock]bool{}
}

// share returns how much of the gate's capacity a call takes. A call that must run alone takes all of it.
func (g *Gate) share(key uint64) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	// An equal call was late while other calls ran. Only a try alone can show whether the policy is to blame.
	if g.late[key].crowd > 1 {
		return capacity
	}
	return max(1, int64(capacity/g.maxRunning))
}

// stop records the end of a call, and adjusts how many calls may run at once. If the call was late again although it
// ran alone, stop returns how long the server probably goes on with it, because the next call must not wait behind it.
func (g *Gate) stop(c *clock, share int64) (busy time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer c.cancel(nil)
	c.timer.Stop()
	g.watch(c)
	if c.Err() != nil || c.crowded { // a late or cancelled call restarts no clock, so the young calls must record how many ran at once
		for other := range g.young {
			g.watch(other)
		}
	}
	g.watched = slices.DeleteFunc(g.watched, func(other *clock) bool { return other == c })
	now := time.Now()
	switch {
	case c.Err() != nil:
		return c.before.took - now.Sub(c.began)
	case c.crowded:
		g.late[c.key] = record{c.crowd, now.Sub(c.began)}
		return 0
	}
	if crowd := g.late[c.key].crowd; crowd > 1 && share == capacity {
		// The call was late among 64, for example, and is in time alone. So the load was the cause, and
		// at most 32 run at once from here on.
		g.maxRunning = min(g.maxRunning, float64(crowd/2))
	} else if c.quick(now) {
		// The limit on concurrent calls grows by about one after as many quick calls as may run at once.
		g.maxRunning += 1 / g.maxRunning
	}
	if share == capacity || g.late[c.key].crowd == 1 {
		delete(g.late, c.key)
	}
	g.restartClocks(c, now)
	return 0
}

// restartClocks restarts the time limits of the calls that may have waited behind c, which has answered in time.
func (g *Gate) restartClocks(c *clock, now time.Time) {
	g.lastEnd = now
	for _, other := range g.watched {
		// Calls that begin at about the same time reach the queue in any order.
		if !other.crowded && c.began.Sub(other.began) < other.Limit/10 {
			other.since = now
			other.crowd = g.running()
			other.overtaken = false
		} else if c.quick(now) && c.Tool == other.Tool {
			// c began later and has passed the other call, so that one is in no queue of this tool.
			other.overtaken = true
		}
	}
}
