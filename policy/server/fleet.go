package server

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/internal/pool"
	update "focus/policy/internal/weights"
)

// fleet is the set of replicas, and the pool that gives them requests. Its lock guards the ledger, the state of each
// replica, and the load of each rank. After each change it tells the pool which replicas get work.
type fleet struct {
	served *servedModel
	stats  *counters
	pool   *pool.Pool[*rank]
	// connections is the configured limit of open requests; 0 if the load of the servers decides.
	connections int
	// maxOpen limits the open requests on all servers together. allowedOpen is less if other policies share the servers.
	maxOpen     int
	allowedOpen atomic.Int64
	// lateLoads has the loads that a replica has not answered in time. It has a lock of its own.
	lateLoads update.LateLoads

	// The next three fields are computed from the ledger after each change, so that requests can read them without the
	// lock.

	// working counts the replicas that get work.
	working atomic.Int32
	// inParts says that long replies are sampled in parts, between which the pool can move them.
	inParts atomic.Bool
	// continues says that each working replica can continue the reply of another one, even if inParts is false.
	continues atomic.Bool
	// agreeOnLogprobs says that all working replicas give the same kind of logprobs, as the parts of a reply must.
	agreeOnLogprobs atomic.Bool

	mu     sync.Mutex
	ledger ledger
}

// newFleet returns a fleet without replicas. warnings takes the warnings about their weights.
func newFleet(cfg Config, maxOpen int, served *servedModel, stats *counters, warnings *notice.Channel) *fleet {
	f := &fleet{served: served, stats: stats, pool: pool.New[*rank](maxOpen, time.Now), connections: cfg.Connections, maxOpen: maxOpen}
	f.pool.FixCacheSize(int(cfg.CacheTokens))
	f.allowedOpen.Store(int64(maxOpen))
	f.ledger = ledger{served: served, pool: f.pool, warnings: warnings, labels: map[string]bool{}}
	return f
}

// read calls a function with the ledger, under the lock. The function must change no state of a replica.
func (f *fleet) read(inspect func(*ledger)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	inspect(&f.ledger)
}

// change calls edit with the ledger, under the lock, and then tells the pool who gets work. Replicas go up before
// others go down, so that the pool is not empty in between.
func (f *fleet) change(edit func(*ledger)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	edit(&f.ledger)
	var out []*rank
	var up []*probeResult
	for _, r := range f.ledger.replicas {
		// A replica that becomes ignored gives its requests back. They end without an abort, for which a pause would wait.
		if ignored := f.ledger.isIgnored(r); !r.ignored.Swap(ignored) && ignored {
			defer r.cancelRunning()
		}
		if _, err := f.ledger.state(r); err != nil {
			out = append(out, r.ranks...)
			continue
		}
		s := r.probeResult.Load()
		out = append(out, f.enableRanks(r, s)...)
		up = append(up, s)
	}
	if len(up) > 0 { // during an outage the settings stay, so a waiting request gets the same parts and the same ids
		f.inParts.Store(canShareReplies(up))
		f.continues.Store(canContinueReplies(up))
		f.agreeOnLogprobs.Store(agreeOnLogprobs(up))
	}
	disableRanks(out)
	f.working.Store(int32(len(up)))
}

// canShareReplies reports whether the pool may send each part of a long reply to any of these servers.
func canShareReplies(up []*probeResult) bool {
	return canContinueReplies(up) && !slices.ContainsFunc(up, func(s *probeResult) bool { return !s.takesParts() })
}

// canContinueReplies reports whether each of these servers can continue a reply that another one has begun. They must
// also give the same kind of logprobs, because a reply has only one kind.
func canContinueReplies(up []*probeResult) bool {
	return agreeOnLogprobs(up) && !slices.ContainsFunc(up, func(s *probeResult) bool { return !s.id.Dialect.Continues })
}

func agreeOnLogprobs(up []*probeResult) bool {
	return !slices.ContainsFunc(up, func(s *probeResult) bool { return s.id.Dialect.Tempers != up[0].id.Dialect.Tempers })
}

// all returns the replicas that are listed now.
func (f *fleet) all() []*replica {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ledger.listed()
}

// ownReplicas returns the replicas whose labels this policy may change. A worker leaves the servers of the training's
// owner alone.
func (f *fleet) ownReplicas() []*replica {
	all := f.all()
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(all, func(r *replica) bool { return r.belongsToOwner })
}

// workingReplicas returns the replicas that get work.
func (f *fleet) workingReplicas() (working []*replica) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.ledger.replicas {
		if state, _ := f.ledger.state(r); state == policy.ServerUp {
			working = append(working, r)
		}
	}
	return working
}

// works reports whether a replica gets work: it is listed, is up, and has the newest weights.
func (f *fleet) works(r *replica) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, err := f.ledger.state(r)
	return err == nil
}

// isAway reports whether a replica is down, or is left out of updates.
func (f *fleet) isAway(r *replica) bool { return r.ignored.Load() || f.isDown(r) }

func (f *fleet) isDown(r *replica) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return r.down != nil
}

// answerLimit returns how long an update of the weights waits for the answer of a replica. The wait is short for a
// replica that is down.
func (f *fleet) answerLimit(r *replica) time.Duration {
	if f.isAway(r) {
		return healthEvery
	}
	return answerTimeout
}

// lastObserved returns what a replica has last said about itself. needsStart says that its proof is the start time of
// its process, so a new query must ask for that time too.
func (f *fleet) lastObserved(r *replica) (last observedState, needsStart bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	w := f.served.newest.Load()
	return r.observed, w.training != nil && w.proofFor(r).is(byStart)
}

// weightsOf returns the newest weights and, under a trainer, the proof that a reply of the replica must show. It
// returns errReroute if the replica has gone down or become stale since the pool chose it.
func (f *fleet) weightsOf(r *replica) (*weights, proof, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, err := f.ledger.state(r); err != nil {
		return nil, "", errReroute
	}
	w := f.served.newest.Load()
	if w.training != nil {
		return w, w.proofFor(r), nil
	}
	return w, "", nil
}

// observe records what a replica has just said about its weights. That can change which replicas get work.
func (f *fleet) observe(r *replica, s observedState) {
	f.change(func(l *ledger) { l.observe(r, s) })
}

// observeIfChanged records what a replica has said about its weights, unless that is known already. Nearly all answers
// repeat the last one, and then the pool is left alone.
func (f *fleet) observeIfChanged(r *replica, s observedState) {
	f.mu.Lock()
	same := s == r.observed && r.observedUnder == f.served.newest.Load()
	f.mu.Unlock()
	r.observedAt.Store(time.Now().UnixNano())
	if !same {
		f.observe(r, s)
	}
}

// countFailure counts a failed attempt, and ejects a replica that cannot be reached.
func (f *fleet) countFailure(r *replica, err error) {
	if dialect.IsPaused(err) {
		// A paused server is neither broken nor full, so it keeps its limit of open requests. After several failures
		// in a row it must answer a test request or is ejected, if other replicas work.
		r.paused.Store(true)
		r.failureStreak.Add(1)
		return
	}
	r.failed.Add(1)
	switch kindOf(err) {
	case policy.KindRefused:
		return // the fault is in the request, not in the server
	case policy.KindAborted:
		f.stats.emptyAborts.Add(1)
		return
	case policy.KindBadReply:
		f.stats.badReplies.Add(1)
	case policy.KindOverloaded:
		f.markOverloaded(r)
	}
	r.failureStreak.Add(1)
	if neverSent(err) {
		f.eject(r, describeFailure(err))
	}
}

// eject gives a replica no more work until it has passed a probe. Before the first probe it does nothing,
// because nobody would take the replica back.
func (f *fleet) eject(r *replica, why error) {
	if f.served.probed.Load() {
		f.change(func(l *ledger) { l.markDown(r, why) })
	}
}

// share implements [policy.Backend.Share]. It limits this policy to a part of each server's capacity.
func (f *fleet) share(part float64, byURL map[string]float64) {
	byURL = maps.Clone(byURL)
	requests := max(1, int(part*float64(cmp.Or(f.connections, math.MaxInt32))))
	f.allowedOpen.Store(int64(min(f.maxOpen, requests)))
	f.pool.Share(requests, func(k *rank) float64 {
		if own, ok := byURL[k.replica.conn.Name]; ok {
			return own
		}
		return part
	})
}

// refusal returns the error for a request that the policy refuses to send. The error names the first server.
func (f *fleet) refusal(err error, detail string) error {
	return &policy.Error{Kind: policy.KindRefused, Server: f.all()[0].conn.Name, Detail: detail, Err: err}
}

// noReplicaError returns the error for a request that no replica can take, and notes that the request waits.
func (f *fleet) noReplicaError() error {
	f.mu.Lock()
	f.served.newest.Load().awaited = true
	f.mu.Unlock()
	all := f.describeReplicas()
	e := &policy.Error{Kind: policy.KindUnreachable, Server: all[0].URL}
	if len(all) > 1 {
		e.Detail = fmt.Sprintf("none of the %d servers can take work", len(all))
	}
	verdict := blame.Job // waiting does not help if, say, all servers reject the API key
	if slices.ContainsFunc(all, func(r Replica) bool { return blame.Of(r.Err) != blame.Job }) {
		verdict = blame.Gone
	}
	e.Err = blame.Mark(verdict, cmp.Or(all[0].Err, pool.ErrEmpty))
	return e
}
