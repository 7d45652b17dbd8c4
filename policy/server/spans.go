package server

import (
	"context"
	"fmt"
	"time"

	"focus/policy"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// versioner gives each reply the version of the weights that sampled it. It drops a reply whose weights it cannot tell.
type versioner struct {
	fleet    *fleet
	served   *servedModel
	observer *observer
	sender   *sender
	pauser   *pauser
}

// weightsBefore returns the weights of r just before a request, and under a trainer what the reply must prove.
func (v *versioner) weightsBefore(ctx context.Context, r *replica, limit time.Duration) (*weights, proof, error) {
	s := r.probeResult.Load()
	// If replies do not name their weights, they get the label from just before the request. An update during the
	// reply then gives it the older version, so a row never looks newer than it is.
	ask := s.NamesWeights && !s.Spans
	if ask {
		if err := v.awaitResume(ctx, r, limit); err != nil {
			return nil, "", err
		}
	}
	if v.served.newest.Load().training != nil {
		ask = time.Since(time.Unix(0, r.observedAt.Load())) > recentObservation
	}
	if ask {
		// After an error the last answer stays, which can only be older. But vLLM answers 500 if its ranks have
		// different labels (vLLM 0.32.0, call_utility_consensus_async in v1/engine/core_client.py). One of them
		// may then have older weights than that answer says.
		if _, err := v.observer.askWeights(ctx, r); kindOf(err) == policy.KindServer && s.ranks() > 1 && !s.Spans {
			v.fleet.countFailure(r, err)
			return nil, "", err
		}
	}
	return v.fleet.weightsOf(r)
}

// awaitResume waits for the end of a pause that has aborted replies. A request that waited in the
// server would be sampled with the new weights, but count for the old ones. After a failed update
// the pause does not end, so the wait has the time limit of an attempt.
func (v *versioner) awaitResume(ctx context.Context, r *replica, limit time.Duration) error {
	paused := r.probeResult.Load().id.Dialect.Paused
	began := time.Now()
	for paused != nil && r.aborted.Load() {
		if !v.fleet.works(r) || v.pauser.isBeginning() {
			return errReroute
		}
		if limit > 0 && time.Since(began) >= limit {
			err := &policy.Error{Kind: policy.KindTimeout, Server: r.conn.Name,
				Detail: fmt.Sprintf("the server is still paused after %s (generate_timeout); if an update of the weights failed, run it again", limit.Round(time.Millisecond))}
			v.fleet.countFailure(r, err)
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
func (v *versioner) nameSpans(ctx context.Context, r *replica, w *weights, part *dialect.Piece) error {
	// A mark belongs to one process. With it, the same weights would have another version on each server.
	for i, span := range part.Spans {
		part.Spans[i].Version = rollout.PolicyVersion(update.ParseLabel(string(span.Version)).Name)
	}
	if len(part.Spans) == 0 {
		part.Spans = []rollout.VersionSpan{{Version: rollout.PolicyVersion(w.label), End: len(part.IDs)}}
	}
	first := string(part.Spans[0].Version)
	last := string(part.Spans[len(part.Spans)-1].Version)
	if last != w.label && last != v.served.newest.Load().label {
		// The policy knows v2, and the reply ends with another label. If that is v3, r has been updated and goes
		// on working. If it is v1, r has restarted and becomes stale.
		v.observeLabelOfReply(ctx, r, last)
		// A reply that began with v2 is kept in either case, with the version of each span.
		if first != w.label && !v.fleet.works(r) {
			return errReroute
		}
	}
	for i, span := range part.Spans {
		part.Spans[i].Version = v.served.versionOf(w, string(span.Version))
	}
	return nil
}

// observeLabelOfReply finds out which weights r has, after its reply ended with an unexpected label.
func (v *versioner) observeLabelOfReply(ctx context.Context, r *replica, label string) {
	_, _ = v.observer.askWeights(ctx, r) // the spans are right without it
	if r.probeResult.Load().NamesWeights {
		return
	}
	// This server shows its label only in replies.
	v.fleet.change(func(l *ledger) { l.observeIfNew(r, label) })
}

// recentObservation is for how long an observed state is used without asking the server again before a
// request. That query only saves wasted replies: each reply is proven anyway.
const recentObservation = tick / 5

// verifyProof fails unless the process of pr has sampled a part.
func (v *versioner) verifyProof(ctx context.Context, r *replica, pr proof, part *dialect.Piece) error {
	// A reply has at most labels, and never the start time of its process.
	if len(part.Spans) == 0 || pr.is(byStart) {
		return v.verifyByQuery(ctx, r, pr)
	}
	for _, span := range part.Spans {
		s := observedState{Label: update.ParseLabel(string(span.Version))}
		if pr.holds(s) {
			continue
		}
		// The server took step-3, but the reply says "default": it has restarted, and sampled with its first
		// weights. The reply is dropped, and observe takes the replica out of the pool.
		v.fleet.observe(r, s)
		if r.probeResult.Load().Router {
			// Its next answer can come from a good worker and bring it back. So this must count as a
			// failure, or the request could go round for ever.
			return r.conn.BadReply(fmt.Errorf("a worker of this router has the weights %q, which are not the trainer's; list the workers in policy.urls", s.Label))
		}
		if r.probeResult.Load().ranks() > 1 {
			// The same holds for ranks: the server can name the weights of another one.
			return r.conn.BadReply(fmt.Errorf("a rank of this server has the weights %q, which are not the trainer's", s.Label))
		}
		return errReroute
	}
	r.observedAt.Store(time.Now().UnixNano())
	return nil
}

// verifyByQuery asks r after a reply whether pr still holds. A process that loses a proof never gets it
// back, so such an answer is as good as a label in the reply.
func (v *versioner) verifyByQuery(ctx context.Context, r *replica, pr proof) error {
	var s observedState
	err := v.sender.retryBriefly(ctx, func() (err error) {
		s, err = v.observer.askWeights(ctx, r)
		return err
	})
	if err != nil {
		// Without an answer the weights of the reply are unknown, so it is dropped although it may be good.
		if ctx.Err() == nil {
			v.fleet.countFailure(r, err)
		}
		return err
	}
	if !pr.holds(s) {
		// The restart may have come before the reply or after it. That cannot be told, so it is sampled again.
		return errReroute
	}
	return nil
}
