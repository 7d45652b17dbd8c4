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
	"focus/rollout"
)

// replica is one server: all that is behind one address.
type replica struct {
	conn        *dialect.Conn
	probeResult atomic.Pointer[probeResult]
	repeats     repeats
	query       weightsQuery
	// impossible is the error of each reply, once its tokens have contradicted their logprobs.
	impossible atomic.Pointer[policy.Error]
	// suspects counts the replies that wait for that decision.
	suspects atomic.Int32

	requests, failed, prompted, cached, generated atomic.Int64
	// identityChecks counts the looks at a teacher's weights that have begun.
	identityChecks atomic.Int64
	// observedAt is the time of the last observation, in Unix nanoseconds.
	observedAt atomic.Int64
	// failureStreak counts failures in a row.
	failureStreak atomic.Int64
	// aborted says that the server has ended a reply early, so it may be paused. One request
	// at a time asks it about that.
	aborted, asksPause atomic.Bool
	// paused says that the last request found the server paused.
	paused atomic.Bool
	// running has the function that cancels each open request, by its id.
	running sync.Map

	pictureCache pictureCache

	// Policy.mu guards the rest.

	// ranks has each rank that it has ever had.
	ranks []*rank
	// down says why it is down; nil if it is not.
	down error
	// banned says why it is not the teacher of the start; nil if it may be.
	banned error
	// left says that it is no longer listed.
	left bool
	// missedUpdate says that it was down when weights without a label changed.
	missedUpdate bool
	ejections    int64
	unwatch      context.CancelFunc
	// observed is its last known state. observedUnder were the newest weights at that time.
	observed      observedState
	observedUnder *weights
	// atUpdate is its state at the last update, if it answered.
	atUpdate *observedState
	// firstName is the name with which it was probably started, and roots are the folders.
	firstName string
	roots     []string
	// belongsToOwner says that this policy is a worker, and that its owner has this server too.
	belongsToOwner bool
}

// probeResult is what a probe has found.
type probeResult struct {
	Capabilities
	id    dialect.Identity
	label update.Label
	// hidesRanks says that it reports data-parallel ranks, but refuses a request that names one.
	hidesRanks bool
	// masks says that it is a vLLM that returns sampling masks.
	masks bool
	// omitsSeeds says that the requests of rollouts go without their seeds.
	omitsSeeds bool
	// fixedText has the ids of Loaded.Logprobs, and started is the time at which its process began, if it tells that.
	fixedText rollout.Tokens
	started   string
}

// The number of requests that a rank may have at first: if it reports its load, if it also tells the
// size of its cache, and if it reports no load.
const (
	limitWithLoad      = 32
	limitWithCacheSize = 256
	limitWithoutLoad   = 512
)

// takesParts reports whether a long reply may be sampled in parts on this server.
func (s *probeResult) takesParts() bool { return s.id.Cache > 0 && s.id.Dialect.Continues }

func (s *probeResult) limit() int {
	switch {
	case !s.Load:
		return limitWithoutLoad
	case s.takesParts():
		return limitWithCacheSize
	}
	return limitWithLoad
}

var (
	errLeft     = errors.New("is no longer listed")
	errUnprobed = errors.New("was not probed yet")
)

// state returns a state of [policy.Server], and why r gets no work. The caller holds p.mu.
func (p *Policy) state(r *replica) (string, error) {
	switch w := p.weights.Load(); {
	case r.left:
		return policy.ServerLeft, errLeft
	case r.banned != nil:
		return policy.ServerDown, r.banned
	case errors.Is(r.down, errUnprobed):
		return policy.ServerJoining, r.down
	case r.down != nil:
		return policy.ServerDown, r.down
	case w.training != nil:
		// The label alone is not enough: a trainer can change the weights and leave their name.
		if err := w.unproven(r); err != nil {
			return policy.ServerStale, err
		}
	case r.observed.Name != w.label:
		return policy.ServerStale, fmt.Errorf("has the weights %q, but the newest are %q; load them with focus weights", cmp.Or(r.observed.Name, "default"), w.label)
	case r.missedUpdate:
		return policy.ServerStale, fmt.Errorf("was down when the weights %q were loaded; it gets work after the next update", w.name)
	}
	return policy.ServerUp, nil
}

// works reports whether r gets work.
func (p *Policy) works(r *replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, err := p.state(r)
	return err == nil
}

// change calls f under the lock, and then tells the pool who gets work. Replicas go up before
// others go down, so that the pool is not empty in between.
func (p *Policy) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	var out []*rank
	var up []*probeResult
	for _, r := range p.replicas {
		if _, err := p.state(r); err != nil {
			out = append(out, r.ranks...)
			continue
		}
		s := r.probeResult.Load()
		out = append(out, p.setUp(r, s)...)
		up = append(up, s)
	}
	if len(up) > 0 { // a request that waits out an outage is cut like any other, so its seed gives the same ids
		p.inParts.Store(canShareReplies(up))
		p.continues.Store(canContinueReplies(up))
	}
	setDown(out)
	p.working.Store(int32(len(up)))
}

// canShareReplies reports whether the parts of a reply may go to any of these servers.
func canShareReplies(up []*probeResult) bool {
	return canContinueReplies(up) && !slices.ContainsFunc(up, func(s *probeResult) bool { return !s.takesParts() })
}

// canContinueReplies reports whether each server can go on with what another has sampled. A reply has one kind of logprobs.
func canContinueReplies(up []*probeResult) bool {
	return !slices.ContainsFunc(up, func(s *probeResult) bool {
		return !s.id.Dialect.Continues || s.id.Dialect.Tempers != up[0].id.Dialect.Tempers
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

// noReplicaError returns the error for a request that no replica can take.
func (p *Policy) noReplicaError() error {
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
