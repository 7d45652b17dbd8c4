package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"focus/policy"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// errReroute says that a request must get a replica anew, because its own has lost its place in the pool or
// is paused. It costs no retry.
var errReroute = errors.New("the replica gets no more work")

// weightsBefore returns the weights of r just before a request, and under a trainer what the reply must prove.
func (p *Policy) weightsBefore(ctx context.Context, r *replica, limit time.Duration) (*weights, proof, error) {
	s := r.probeResult.Load()
	// If replies do not name their weights, they get the label from just before the request. An update during the
	// reply then gives it the older version, so a row never looks newer than it is.
	ask := s.NamesWeights && !s.Spans
	if ask {
		if err := p.awaitResume(ctx, r, limit); err != nil {
			return nil, "", err
		}
	}
	if p.weights.Load().training != nil {
		ask = time.Since(time.Unix(0, r.observedAt.Load())) > recentObservation
	}
	if ask {
		// After an error the last answer stays, which can only be older. But vLLM answers 500 if its ranks have
		// different labels (vLLM 0.32.0, call_utility_consensus_async in v1/engine/core_client.py). One of them
		// may then have older weights than that answer says.
		if _, err := p.askWeights(ctx, r); kindOf(err) == policy.KindServer && s.ranks() > 1 && !s.Spans {
			p.countFailure(r, err)
			return nil, "", err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := p.state(r); err != nil {
		// It has gone down or become stale since the pool chose it.
		return nil, "", errReroute
	}
	w := p.weights.Load()
	if w.training != nil {
		return w, w.proofFor(r), nil
	}
	return w, "", nil
}

// awaitResume waits for the end of a pause that has aborted replies. A request that waited in the
// server would be sampled with the new weights, but count for the old ones. After a failed update
// the pause does not end, so the wait has the time limit of an attempt.
func (p *Policy) awaitResume(ctx context.Context, r *replica, limit time.Duration) error {
	paused := r.probeResult.Load().id.Dialect.Paused
	began := time.Now()
	for paused != nil && r.aborted.Load() {
		if !p.works(r) || p.pausing.Load() > 0 {
			return errReroute
		}
		if limit > 0 && time.Since(began) >= limit {
			err := &policy.Error{Kind: policy.KindTimeout, Server: r.conn.Name,
				Detail: fmt.Sprintf("the server is still paused after %s (generate_timeout); if an update of the weights failed, run it again", limit.Round(time.Millisecond))}
			p.countFailure(r, err)
			return err
		}
		if r.asksPause.CompareAndSwap(false, true) {
			limited, cancel := context.WithTimeout(ctx, answerTimeout)
			isPaused := paused(limited, r.conn)
			r.paused.Store(isPaused)
			r.aborted.Store(isPaused || ctx.Err() != nil)
			cancel()
			if r.aborted.Load() {
				_ = sleep(ctx, tick/2) // the next sleep reports it
			}
			r.asksPause.Store(false)
		}
		if r.aborted.Load() && sleep(ctx, tick/10) != nil {
			return ctx.Err()
		}
	}
	return nil
}

// nameSpans gives versions to a part that r has sampled without a trainer. Before the request, r had w.
func (p *Policy) nameSpans(ctx context.Context, r *replica, w *weights, part *dialect.Piece) error {
	// A mark belongs to one process. With it, the same weights would have another version on each server.
	for i, span := range part.Spans {
		part.Spans[i].Version = rollout.PolicyVersion(update.ParseLabel(string(span.Version)).Name)
	}
	if len(part.Spans) == 0 {
		part.Spans = []rollout.VersionSpan{{Version: rollout.PolicyVersion(w.label), End: len(part.IDs)}}
	}
	first := string(part.Spans[0].Version)
	last := string(part.Spans[len(part.Spans)-1].Version)
	if last != w.label && last != p.weights.Load().label {
		// The policy knows v2, and the reply ends with another label. If that is v3, r has been updated and goes
		// on working. If it is v1, r has restarted and becomes stale.
		p.observeLabelOfReply(ctx, r, last)
		// A reply that began with v2 is kept in either case, with the version of each span.
		if first != w.label && !p.works(r) {
			return errReroute
		}
	}
	for i, span := range part.Spans {
		part.Spans[i].Version = p.versionOf(w, string(span.Version))
	}
	return nil
}

// observeLabelOfReply finds out which weights r has, after its reply ended with an unexpected label.
func (p *Policy) observeLabelOfReply(ctx context.Context, r *replica, label string) {
	_, _ = p.askWeights(ctx, r) // the spans are right without it
	if r.probeResult.Load().NamesWeights {
		return
	}
	// Only replies show the label, and they can overtake each other. A slow reply of v2 that comes after one
	// of v3 is no step back, so only a label that is new says something.
	p.change(func() {
		if !p.labels[label] {
			p.observe(r, observedState{Label: update.Label{Name: label}})
		}
	})
}
