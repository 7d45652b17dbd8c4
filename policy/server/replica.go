package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"focus/internal/blame"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/internal/pool"
	update "focus/policy/internal/weights"
)

// replica is one server.
type replica struct {
	conn     *dialect.Conn
	member   *pool.Member[*replica]
	found    atomic.Pointer[found]
	repeats  repeats
	question question
	reuse    reuse

	requests, failed, prompted, cached, generated atomic.Int64
	// sighted is the time of the last sight, in Unix nanoseconds.
	sighted atomic.Int64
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
	missed    bool // it was down when weights without a label changed
	load      pool.Load
	ejections int64
	unwatch   context.CancelFunc
	// sight is the last one, from the time of the weights sightOf.
	sight   sight
	sightOf *weights
	// atUpdate is the sight at the last update, if it answered.
	atUpdate *sight
	// reported are the last weights of which the user was told that it lacks them.
	reported *weights
	// firstName is the name with which it was probably started, and roots are the folders.
	firstName string
	roots     []string
	// owners says that it is a server of the owner of this worker, and warned that its lack of proof is known.
	owners, warned bool
}

// found is what a probe has found.
type found struct {
	Capabilities
	id    dialect.Identity
	label update.Label
	// engines is the number of data-parallel engines behind its address, or 0.
	engines int
	// masks says that it is a vLLM that returns sampling masks.
	masks bool
}

// The number of requests that a replica may have at first: if it reports its load, if it also tells the
// size of its cache, and if it reports no load.
const (
	firstLimit = 32
	sizedLimit = 256
	blindLimit = 512
)

func (s *found) takesParts() bool { return s.id.Cache > 0 && s.id.Dialect.Continues }

func (s *found) limit() int {
	switch {
	case !s.Load:
		return blindLimit
	case s.takesParts():
		return sizedLimit
	}
	return firstLimit
}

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
	case w.training != nil:
		if err := w.unproven(r); err != nil {
			return "stale", err
		}
	case r.sight.Name != w.label:
		return "stale", fmt.Errorf("has the weights %q, but the newest are %q; load them with focus weights", cmp.Or(r.sight.Name, "default"), w.label)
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
	var up []*found
	for _, r := range p.replicas {
		if _, err := p.state(r); err != nil {
			out = append(out, r)
			continue
		}
		s := r.found.Load()
		r.member.Up(cmp.Or(p.cfg.Connections, s.limit()), s.id.Cache)
		up = append(up, s)
	}
	if len(up) > 0 { // a request that waits out an outage is cut like any other, so its seed gives the same ids
		p.inParts.Store(shareReplies(up))
	}
	for _, r := range out {
		r.member.Down()
	}
}

// shareReplies reports whether the parts of a reply may go to any of these servers. A reply has one kind of logprobs.
func shareReplies(up []*found) bool {
	return !slices.ContainsFunc(up, func(s *found) bool {
		return !s.takesParts() || s.id.Dialect.Tempers != up[0].id.Dialect.Tempers
	})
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
		// The connection was refused, so the process that had the trainer's word is gone.
		if w := p.weights.Load(); w.training != nil && w.proofFor(r).weak() && errors.Is(why, syscall.ECONNREFUSED) {
			w.training.Proofs[r.conn.Name] = ""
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
