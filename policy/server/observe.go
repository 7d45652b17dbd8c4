package server

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
)

// observer asks replicas which weights they have, gives them labels, and passes their answers on to the fleet.
type observer struct {
	fleet      *fleet
	served     *servedModel
	sender     *sender
	prober     *prober
	background *background
	// adminKeyEnv names the environment variable that has the servers' admin key.
	adminKeyEnv string
}

// weightsQuery lets all callers who ask for the weights of a replica at the same time share one request.
type weightsQuery struct {
	// sent counts the queries.
	sent atomic.Int64
	// lock guards the rest. It is a channel, so that a wait for it can be cancelled.
	lock chan struct{}
	// answered is the number of the last query that ended, and state and err are its result.
	answered int64
	state    observedState
	err      error
	// next is the earliest time for the next query.
	next time.Time
}

// drain returns when the query that is on its way, if any, has been passed on to the fleet, or when ctx ends.
func (q *weightsQuery) drain(ctx context.Context) {
	select {
	case q.lock <- struct{}{}:
		<-q.lock
	case <-ctx.Done():
	}
}

// askWeights returns what a replica says about its weights, in answer to a query that was sent after this call began.
// It passes the answer on to the fleet.
func (ob *observer) askWeights(ctx context.Context, r *replica) (observedState, error) {
	s := r.probeResult.Load()
	q := &r.query
	last, withStart := ob.fleet.lastObserved(r)
	if !s.NamesWeights && !withStart {
		// The server has no route that could show a change.
		return last, nil
	}
	sentBefore := q.sent.Load()
	select {
	case q.lock <- struct{}{}:
		defer func() { <-q.lock }()
	case <-ctx.Done():
		return observedState{}, ctx.Err()
	}
	if q.answered > sentBefore {
		// The last query was sent while this call waited, so its answer counts. A query that was already on its way
		// would not do: its answer can be older than the reply that the caller wants to prove.
		return q.state, q.err
	}
	if wait := time.Until(q.next); wait > 0 && sleep(ctx, wait) != nil {
		return observedState{}, ctx.Err()
	}
	limited, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	n := q.sent.Add(1)
	began := time.Now()
	now, err := r.readLabel(limited, last)
	if err == nil && withStart {
		now.started, err = dialect.Started(limited, r.conn)
		if errors.Is(err, dialect.ErrNoRoute) {
			err = nil // a process without this metric is a new one, and its empty start time fails the proof
		}
		q.next = time.Now().Add(min(4*time.Since(began), pollInterval)) // reading the metrics costs the server time, so queries keep a distance
	}
	if ctx.Err() == nil { // the cancellation of one caller must not fail the others
		q.answered = n
		q.state = now
		q.err = err
	}
	if err == nil {
		ob.fleet.observeIfChanged(r, now)
	}
	return now, err
}

// readState asks a replica for its label and for the start time of its process. It samples nothing.
func (ob *observer) readState(ctx context.Context, r *replica) (s observedState, err error) {
	if old := r.probeResult.Load(); old.Engine == "" { // the replica has not passed a probe yet
		p := ob.prober.newProbe(r)
		if err := p.identify(ctx); err != nil {
			return s, err
		}
		if err := p.findWeightsRoute(ctx); err != nil {
			return s, err
		}
		r.probeResult.CompareAndSwap(old, &p.probeResult)
	}
	p := ob.prober.newProbe(r)
	last, _ := ob.fleet.lastObserved(r)
	err = ob.sender.retryBriefly(ctx, func() (err error) {
		s, err = r.readLabel(ctx, last)
		switch {
		case p.NamesWeights:
			return err
		case ob.served.namedAdapter() != "":
			// A server that lacks the present adapter can still take the next one.
			return dialect.Ping(ctx, r.conn)
		}
		return r.checkHealth(ctx)
	})
	if err == nil && !p.Router { // the start time of a router says nothing about its workers
		p.hasRoute(ctx, func() (err error) {
			s.started, err = dialect.Started(ctx, r.conn)
			return err
		})
	}
	return s, err
}

// relabel gives a new label to a replica whose state s was just read. It returns the state afterwards, and whether the
// replica takes labels at all. A router gets no label, because it would pass it to only one of its workers.
func (ob *observer) relabel(ctx context.Context, r *replica, s observedState, l update.Label) (now observedState, takes bool, err error) {
	p := ob.prober.newProbe(r)
	admin := r.conn.WithKey(os.Getenv(ob.adminKeyEnv))
	if p.NamesWeights && !p.Router && !p.hosted() {
		takes, err = p.tryRoute(ctx, func() error { return p.id.Dialect.Relabel(ctx, admin, l.String()) })
	}
	if !takes {
		return s, false, err
	}
	now, err = ob.readState(ctx, r)
	if err == nil && s.restarted(now) {
		// The label may have reached the new process, where its mark would prove weights that it does not have.
		return ob.relabel(ctx, r, now, update.Label{})
	}
	return now, true, err
}

// observeAll calls f for all these replicas at once. It records and returns the state that f gives for each replica,
// and leaves out those for which f fails. In a training, it expels those that are silent while another one answers.
func (ob *observer) observeAll(ctx context.Context, all []*replica, f func(context.Context, *replica) (observedState, error)) map[*replica]observedState {
	var group sync.WaitGroup
	states := map[*replica]observedState{}
	var silent []*replica
	for _, r := range all {
		group.Go(func() {
			limited, cancel := context.WithTimeout(ctx, ob.fleet.answerLimit(r))
			defer cancel()
			s, err := f(limited, r)
			ob.fleet.change(func(l *ledger) { // the fleet's lock keeps these goroutines from writing at once
				if err == nil {
					states[r] = s
					l.record(r, s)
				}
				if limited.Err() != nil && ctx.Err() == nil {
					silent = append(silent, r)
				}
			})
		})
	}
	group.Wait()
	answered := slices.ContainsFunc(slices.Collect(maps.Keys(states)), func(r *replica) bool { return !slices.Contains(silent, r) })
	if answered && ob.served.newest.Load().training != nil {
		for _, r := range silent {
			delete(states, r)
			ob.fleet.change(func(l *ledger) { l.expelAndWarn(r, errNoLabel) })
		}
	}
	return states
}

var errNoLabel = errors.New("it has not said which weights it has")

// ejectIfSilent asks a replica for its label, and ejects it if that fails. A replica that cannot tell its label gets a
// health check instead.
func (ob *observer) ejectIfSilent(r *replica) {
	ask := func() error {
		_, err := ob.askWeights(ob.background.ctx, r)
		return err
	}
	if !r.probeResult.Load().NamesWeights && ob.served.probed.Load() {
		ask = func() error { return r.checkHealth(ob.background.ctx) }
	}
	if err := ob.sender.retryBriefly(ob.background.ctx, ask); err != nil {
		ob.fleet.eject(r, err)
	}
}
