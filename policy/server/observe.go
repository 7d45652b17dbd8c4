package server

import (
	"context"
	"errors"
	"os"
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
	// adminKeyEnv is [Config.AdminKeyEnv].
	adminKeyEnv string
}

// weightsQuery lets all who want to know the weights of a replica at the same time share one request.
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

// askWeights returns when r has answered a query about its weights that was sent after the call.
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
		// That query was sent while this call waited. One that was already on its way would not do: its answer
		// can be older than the reply that the caller wants to prove.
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
			err = nil // a process without that metric is another one, and its empty start time fails the proof
		}
		q.next = time.Now().Add(min(4*time.Since(began), tick)) // metrics are work for the server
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

// readState returns all that r says about itself now. It samples nothing.
func (ob *observer) readState(ctx context.Context, r *replica) (s observedState, err error) {
	if old := r.probeResult.Load(); old.Engine == "" { // it has not passed a probe yet
		b := ob.prober.newProbe(r)
		if err := b.identify(ctx); err != nil {
			return s, err
		}
		if err := b.weightsRoute(ctx); err != nil {
			return s, err
		}
		r.probeResult.CompareAndSwap(old, &b.probeResult)
	}
	b := ob.prober.newProbe(r)
	last, _ := ob.fleet.lastObserved(r)
	err = ob.sender.retryBriefly(ctx, func() (err error) {
		s, err = r.readLabel(ctx, last)
		switch {
		case b.NamesWeights:
			return err
		case ob.served.namedAdapter() != "":
			// A server that lacks the present adapter can still take the next one.
			return dialect.Ping(ctx, r.conn)
		}
		return r.check(ctx)
	})
	if err == nil && !b.Router { // its own process says nothing about its workers
		b.has(ctx, func() (err error) {
			s.started, err = dialect.Started(ctx, r.conn)
			return err
		})
	}
	return s, err
}

// relabel gives the label l to r, which was just seen as s. It returns the state afterwards, and whether
// r takes labels. A router would pass the label to only one of its workers.
func (ob *observer) relabel(ctx context.Context, r *replica, s observedState, l update.Label) (now observedState, takes bool, err error) {
	b := ob.prober.newProbe(r)
	admin := r.conn.WithKey(os.Getenv(ob.adminKeyEnv))
	if b.NamesWeights && !b.Router {
		takes, err = b.tryRoute(ctx, func() error { return b.id.Dialect.Relabel(ctx, admin, l.String()) })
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

// observeAll calls f for all these replicas at once, and returns the states of those for which it succeeds.
func (ob *observer) observeAll(ctx context.Context, all []*replica, f func(context.Context, *replica) (observedState, error)) map[*replica]observedState {
	var group sync.WaitGroup
	states := map[*replica]observedState{}
	for _, r := range all {
		group.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, ob.fleet.answerLimit(r))
			defer cancel()
			if s, err := f(ctx, r); err == nil {
				ob.fleet.change(func(l *ledger) {
					states[r] = s // the lock of the fleet also guards this map
					l.record(r, s)
				})
			}
		})
	}
	group.Wait()
	return states
}

// ejectIfSilent asks r for its label, or checks its health if it has none. It ejects r if that fails.
func (ob *observer) ejectIfSilent(r *replica) {
	ask := func() error {
		_, err := ob.askWeights(ob.background.ctx, r)
		return err
	}
	if !r.probeResult.Load().NamesWeights && ob.served.probed.Load() {
		ask = func() error { return r.check(ob.background.ctx) }
	}
	if err := ob.sender.retryBriefly(ob.background.ctx, ask); err != nil {
		ob.fleet.eject(r, err)
	}
}
