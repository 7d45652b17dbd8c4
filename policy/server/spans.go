package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// errMoved says that a replica has lost its place in the pool. The request goes to another one.
var errMoved = errors.New("the replica gets no more work")

// weightsBefore returns the weights of r just before a request.
func (p *Policy) weightsBefore(ctx context.Context, r *replica, limit time.Duration) (*weights, error) {
	if s := r.found.Load(); s.NamesWeights && !s.Spans {
		if err := p.awaitResume(ctx, r, limit); err != nil {
			return nil, err
		}
		_ = p.askWeights(ctx, r) // the last answer stays, which can only be older
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := p.state(r); err != nil {
		return nil, errMoved
	}
	return p.weights.Load(), nil
}

// awaitResume waits for the end of a pause that has aborted replies. A request that waited in the
// server would be sampled with the new weights, but count for the old ones. After a failed update
// the pause does not end, so the wait has the time limit of an attempt.
func (p *Policy) awaitResume(ctx context.Context, r *replica, limit time.Duration) error {
	paused, began := r.found.Load().id.Dialect.Paused, time.Now()
	for paused != nil && r.aborted.Load() {
		if !p.works(r) || p.pausing.Load() > 0 {
			return errMoved
		}
		if limit > 0 && time.Since(began) >= limit {
			err := &policy.Error{Kind: policy.KindTimeout, Server: r.conn.Name,
				Detail: fmt.Sprintf("the server is still paused after %s (generate_timeout); if an update of the weights failed, run it again", limit.Round(time.Millisecond))}
			p.countFailure(r, err)
			return err
		}
		if r.asksPause.CompareAndSwap(false, true) {
			limited, cancel := context.WithTimeout(ctx, answerTime)
			r.aborted.Store(paused(limited, r.conn) || ctx.Err() != nil)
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

// nameSpans gives versions to a part that r has sampled. Before the request, r had w.
func (p *Policy) nameSpans(ctx context.Context, r *replica, w *weights, part *dialect.Piece) error {
	if len(part.Spans) == 0 {
		part.Spans = []rollout.VersionSpan{{Version: rollout.PolicyVersion(w.label), End: len(part.IDs)}}
	}
	if last := string(part.Spans[len(part.Spans)-1].Version); last != w.label && last != p.weights.Load().label {
		_ = p.askWeights(ctx, r) // the spans are right without it
		if !r.found.Load().NamesWeights {
			// Replies can overtake each other, so only a label that is new says something.
			p.change(func() {
				if !p.labels[last] {
					p.observe(r, last)
				}
			})
		}
		if string(part.Spans[0].Version) != w.label && !p.works(r) {
			return errMoved // it was started again with old weights
		}
	}
	for i, span := range part.Spans {
		part.Spans[i].Version = p.versionOf(w, string(span.Version))
	}
	return nil
}

// question lets all who want to know the weights of a replica at the same time share one request.
type question struct {
	asked    atomic.Int64
	turn     chan struct{} // its holder owns the rest
	answered int64
	err      error
}

// askWeights returns when r has answered a question about its weights that was sent after the call.
func (p *Policy) askWeights(ctx context.Context, r *replica) error {
	s, q := r.found.Load(), &r.question
	if !s.NamesWeights {
		return nil
	}
	earlier := q.asked.Load()
	select {
	case q.turn <- struct{}{}:
		defer func() { <-q.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if q.answered > earlier {
		return q.err
	}
	limited, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	n := q.asked.Add(1)
	label, err := s.id.Dialect.Weights(limited, r.conn)
	if ctx.Err() == nil {
		q.answered, q.err = n, err
	}
	if err == nil && label != p.labelOf(r) {
		p.change(func() { p.observe(r, label) })
	}
	return err
}

func (p *Policy) labelOf(r *replica) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return r.label
}
