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

// weightsBefore returns the weights that a replica has just before a request. Under a trainer it also returns the
// proof that the reply must show.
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
		// If the query fails, the last answer stays, which can only name older weights. But vLLM answers 500 if its
		// ranks have different labels (vLLM 0.32.0, call_utility_consensus_async in v1/engine/core_client.py). One of
		// them may then have older weights than that answer says.
		if _, err := v.observer.askWeights(ctx, r); kindOf(err) == policy.KindServer && s.ranks() > 1 && !s.Spans {
			v.fleet.countFailure(r, err)
			return nil, "", err
		}
	}
	return v.fleet.weightsOf(r)
}

// awaitResume waits until a server that has aborted replies is not paused any more. A request that waited inside the
// server would be sampled with the new weights, but count for the old ones. After a failed update the pause does not
// end, so the wait has the time limit of an attempt.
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
				_ = sleep(ctx, pollInterval/2) // the next sleep reports a cancellation
			}
			r.asksPause.Store(false)
		}
		if r.aborted.Load() && sleep(ctx, pollInterval/10) != nil {
			return ctx.Err()
		}
	}
	return nil
}

// nameSpans gives a version to each span of a part that was sampled without a trainer. w are the weights that the
// replica had before the request.
func (v *versioner) nameSpans(ctx context.Context, r *replica, w *weights, part *dialect.Piece) error {
	// A version leaves out the mark in a label, because a mark belongs to one process. With it, the same weights would
	// have another version on each server.
	for i, span := range part.Spans {
		part.Spans[i].Version = rollout.PolicyVersion(update.ParseLabel(string(span.Version)).Name)
	}
	if len(part.Spans) == 0 {
		part.Spans = []rollout.VersionSpan{{Version: rollout.PolicyVersion(w.label), End: len(part.IDs)}}
	}
	first := string(part.Spans[0].Version)
	last := string(part.Spans[len(part.Spans)-1].Version)
	if last != w.label && last != v.served.newest.Load().label {
		// The policy knows v2, and the reply ends with another label. If that is v3, the replica has been updated and
		// goes on working. If it is v1, the replica has restarted and becomes stale.
		v.observeLabelOfReply(ctx, r, last)
		// A reply that began with the weights that the policy knows is kept, with the version of each span, even if the
		// replica has become stale since. Any other reply of a replica that gets no more work is sampled again.
		if first != w.label && !v.fleet.works(r) {
			return errReroute
		}
	}
	for i, span := range part.Spans {
		part.Spans[i].Version = v.served.versionOf(w, string(span.Version))
	}
	return nil
}

// observeLabelOfReply finds out which weights the replica has, after its reply ended with an unexpected label.
func (v *versioner) observeLabelOfReply(ctx context.Context, r *replica, label string) {
	_, _ = v.observer.askWeights(ctx, r) // the versions of this reply are right even if the query fails
	if r.probeResult.Load().NamesWeights {
		return
	}
	// This server shows its label only in replies.
	v.fleet.change(func(l *ledger) { l.observeIfNew(r, label) })
}

// recentObservation is how long a replica's last answer about its weights spares it a new query before a request. That
// query only saves wasted replies, because each reply is checked against its proof anyway.
const recentObservation = pollInterval / 5

// verifyProof returns an error unless the part was sampled by the process that took the trainer's update.
func (v *versioner) verifyProof(ctx context.Context, r *replica, pr proof, part *dialect.Piece) error {
	// A reply can name the labels of its weights, but never the start time of its process. So some proofs need a
	// query.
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
			// The router's next answer can come from a good worker, which would bring the router back into the pool.
			// So this must count as a failure, or the request could go round for ever.
			return r.conn.BadReply(fmt.Errorf("a worker of this router has the weights %q, which are not the trainer's; list the workers in policy.urls", s.Label))
		}
		if r.probeResult.Load().ranks() > 1 {
			// The server's next answer can name the weights of a good rank, which would bring it back into the pool.
			// So this counts as a failure too.
			return r.conn.BadReply(fmt.Errorf("a rank of this server has the weights %q, which are not the trainer's", s.Label))
		}
		return errReroute
	}
	r.observedAt.Store(time.Now().UnixNano())
	return nil
}

// verifyByQuery asks a replica after a reply whether its proof still holds. A process that loses a proof never gets it
// back, so the answer is as good as a label in the reply.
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
