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
func (p *Policy) askWeights(ctx context.Context, r *replica) (observedState, error) {
	s := r.probeResult.Load()
	q := &r.query
	p.mu.Lock()
	w := p.weights.Load()
	last := r.observed
	withStart := w.training != nil && w.proofFor(r).is(byStart)
	p.mu.Unlock()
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
		p.observeIfChanged(r, now)
	}
	return now, err
}

// readLabel asks r for its label. It returns that of last if r cannot be asked.
func (r *replica) readLabel(ctx context.Context, last observedState) (observedState, error) {
	s := r.probeResult.Load()
	if !s.NamesWeights {
		return observedState{Label: last.Label}, nil
	}
	text, err := s.id.Dialect.Weights(ctx, r.conn)
	return observedState{Label: update.ParseLabel(text)}, err
}

// observeIfChanged observes a state. Nearly all are the same as the last, and do not disturb the pool.
func (p *Policy) observeIfChanged(r *replica, s observedState) {
	p.mu.Lock()
	same := s == r.observed && r.observedUnder == p.weights.Load()
	p.mu.Unlock()
	r.observedAt.Store(time.Now().UnixNano())
	if !same {
		p.change(func() { p.observe(r, s) })
	}
}

// readState returns all that r says about itself now. It samples nothing.
func (p *Policy) readState(ctx context.Context, r *replica) (s observedState, err error) {
	if old := r.probeResult.Load(); old.Engine == "" { // it has not passed a probe yet
		b := p.newProbe(r)
		if err := b.identify(ctx); err != nil {
			return s, err
		}
		if err := b.weightsRoute(ctx); err != nil {
			return s, err
		}
		r.probeResult.CompareAndSwap(old, &b.probeResult)
	}
	p.mu.Lock()
	b := p.newProbe(r)
	last := r.observed
	p.mu.Unlock()
	err = p.retryBriefly(ctx, func() (err error) {
		s, err = r.readLabel(ctx, last)
		switch {
		case b.NamesWeights:
			return err
		case p.namedAdapter() != "":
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
func (p *Policy) relabel(ctx context.Context, r *replica, s observedState, l update.Label) (now observedState, takes bool, err error) {
	b := p.newProbe(r)
	admin := r.conn.WithKey(os.Getenv(p.cfg.AdminKeyEnv))
	if b.NamesWeights && !b.Router {
		takes, err = b.tryRoute(ctx, func() error { return b.id.Dialect.Relabel(ctx, admin, l.String()) })
	}
	if !takes {
		return s, false, err
	}
	now, err = p.readState(ctx, r)
	if err == nil && s.restarted(now) {
		// The label may have reached the new process, where its mark would prove weights that it does not have.
		return p.relabel(ctx, r, now, update.Label{})
	}
	return now, true, err
}

// observeAll calls f for all these replicas at once, and returns the states of those for which it succeeds.
func (p *Policy) observeAll(ctx context.Context, all []*replica, f func(context.Context, *replica) (observedState, error)) map[*replica]observedState {
	var group sync.WaitGroup
	states := map[*replica]observedState{}
	for _, r := range all {
		group.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, p.answerLimit(r))
			defer cancel()
			if s, err := f(ctx, r); err == nil {
				p.change(func() {
					states[r] = s
					r.record(s, p.weights.Load())
				})
			}
		})
	}
	group.Wait()
	return states
}

// answerLimit returns how long an update waits for an answer of r. It waits only briefly for one that is down.
func (p *Policy) answerLimit(r *replica) time.Duration {
	if p.isDown(r) {
		return healthEvery
	}
	return answerTimeout
}

// record stores a state that r had under the weights w. The caller holds p.mu.
func (r *replica) record(s observedState, w *weights) {
	if r.observedUnder == nil && !s.Trained {
		// This is the first look at it, and no training has marked it. A restart will probably give this name again.
		r.firstName = s.Name
	}
	r.observed, r.observedUnder = s, w
}
