package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"focus/internal/base/blame"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/internal/pool"
)

// replica is one server.
type replica struct {
	conn     *dialect.Conn
	member   *pool.Member[*replica]
	found    atomic.Pointer[found]
	repeats  repeats
	question question

	requests, failed, prompted, cached, generated atomic.Int64
	// streak counts failures in a row.
	streak atomic.Int64
	// aborted says that the server has ended a reply early, so it may be paused. One request
	// at a time asks it about that.
	aborted, asksPause atomic.Bool
	// running has the function that cancels each open request, by its id.
	running sync.Map

	// Policy.mu guards the rest.
	down      error
	left      bool
	label     string // the server's name for its weights
	missed    bool   // it was down when weights without a label changed
	load      pool.Load
	ejections int64
	unwatch   context.CancelFunc
}

// found is what a probe has found.
type found struct {
	Capabilities
	id dialect.Identity
}

// The number of requests that a replica may have at first, if it reports its load and if not.
const (
	firstLimit = 32
	blindLimit = 512
)

var (
	errLeft     = errors.New("is no longer listed")
	errUnprobed = errors.New("was not probed yet")
)

// state returns a state of [policy.Server], and why r gets no work. The caller holds p.mu.
func (p *Policy) state(r *replica) (string, error) {
	switch w := p.weights.Load(); {
	case r.left:
		return "left", errLeft
	case errors.Is(r.down, errUnprobed):
		return "joining", r.down
	case r.down != nil:
		return "down", r.down
	case r.label != w.label:
		return "stale", fmt.Errorf("has the weights %q, but the newest are %q; load them with focus weights", cmp.Or(r.label, "default"), w.label)
	case r.missed:
		return "stale", fmt.Errorf("was down when the weights %q were loaded; it gets work after the next update", w.name)
	}
	return "up", nil
}

// works reports whether r gets work.
func (p *Policy) works(r *replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, err := p.state(r)
	return err == nil
}

// change calls f under the lock, and then tells the pool who gets work. Those come first, so that
// the pool is not empty in between.
func (p *Policy) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	var out []*replica
	for _, r := range p.replicas {
		switch _, err := p.state(r); {
		case err != nil:
			out = append(out, r)
		case r.found.Load().Load:
			r.member.Up(cmp.Or(p.cfg.Connections, firstLimit))
		default:
			r.member.Up(cmp.Or(p.cfg.Connections, blindLimit))
		}
	}
	for _, r := range out {
		r.member.Down()
	}
}

// eject gives r no more work until it has passed a probe. Before the first probe it does nothing,
// because nobody would take r back.
func (p *Policy) eject(r *replica, why error) {
	if !p.watching.Load() {
		return
	}
	p.change(func() {
		if r.down == nil || errors.Is(r.down, errUnprobed) {
			r.ejections++
		}
		r.down = why
	})
}

// all returns the replicas that are listed now.
func (p *Policy) all() []*replica {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.replicas), func(r *replica) bool { return r.left })
}

// gone returns the error for a request that no replica can take.
func (p *Policy) gone() error {
	all := p.Replicas()
	e := &policy.Error{Kind: policy.KindUnreachable, Server: all[0].URL}
	if len(all) > 1 {
		e.Detail = fmt.Sprintf("none of the %d servers can take work", len(all))
	}
	verdict := blame.Job // waiting does not help if all of them reject the key
	if slices.ContainsFunc(all, func(r Replica) bool { return blame.Of(r.Err) != blame.Job }) {
		verdict = blame.Gone
	}
	e.Err = blame.Mark(verdict, cmp.Or(all[0].Err, pool.ErrEmpty))
	return e
}
