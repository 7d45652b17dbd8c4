package server

import (
	"context"
	"time"
)

// pauseForTrainer implements [policy.Abilities.Pause].
func (p *Policy) pauseForTrainer(ctx context.Context) (func(), error) {
	resume, err := p.pause(ctx)
	if err != nil {
		return nil, err
	}
	end := p.markForPause(context.WithoutCancel(ctx))
	return func() {
		end()
		resume()
	}, nil
}

// pause keeps all requests and checks away from the servers. It aborts the running requests, so that it need not wait
// for the longest reply. A server without a route for that finishes them.
func (p *Policy) pause(ctx context.Context) (resume func(), err error) {
	p.pausing.Add(1)
	shut := make(chan error)
	go func() { shut <- p.sending.Shut(ctx) }()
	// An abort can overtake its request, so it is repeated.
	for wait := time.Millisecond; ; wait = max(tick/4, 2*wait) {
		select {
		case <-time.After(wait):
			p.abortAll()
		case err := <-shut:
			p.pausing.Add(-1)
			if err != nil {
				return nil, err
			}
			if err := p.stopChecks(ctx); err != nil {
				p.sending.Open()
				return nil, err
			}
			for p.aborts.Load() > 0 { // each has a short time limit
				_ = sleep(context.WithoutCancel(ctx), time.Millisecond)
			}
			return func() {
				p.pictures.updates.Add(1) // the weights may have changed, also if they keep their name
				p.checking.Open()
				p.sending.Open()
			}, nil
		}
	}
}

func (p *Policy) abortAll() {
	for _, r := range p.all() {
		var ids []string
		for id := range r.running.Range {
			ids = append(ids, id.(string))
		}
		p.abortEach(r, ids)
	}
}

// abortsPerRank is how many aborts go at once to a server that has a process for each rank. A process then gets none of
// them in about one round of fifty.
const abortsPerRank = 4

// abortEach tells r to stop these requests.
func (p *Policy) abortEach(r *replica, ids []string) {
	s := r.probeResult.Load()
	list := s.id.Dialect.AbortListBody
	switch {
	case s.Abort == "", len(ids) == 0:
		// With an empty list, vLLM would stop the requests of all its clients.
	case s.ranks() == 1, list == nil:
		for _, id := range ids {
			p.abort(r, s, id)
		}
	default:
		// vLLM starts an API process for each rank, and each knows only the requests that it has taken. The kernel
		// chooses the process for a connection, so the whole list goes over several new ones.
		body := list(ids)
		for range abortsPerRank * s.ranks() {
			p.sendAbort(r.conn.Fresh(), s.Abort, body)
		}
	}
}

// stopChecks lets the running checks end, and cancels those of a server that hangs. It comes after the
// last request, because only a check ends the requests to a dead machine.
func (p *Policy) stopChecks(ctx context.Context) error {
	cancelLate := time.AfterFunc(healthEvery, func() {
		for _, cancel := range p.checks.Range {
			cancel.(context.CancelFunc)()
		}
	})
	defer cancelLate.Stop()
	return p.checking.Shut(ctx)
}

// betweenPauses keeps a check away from servers that may sleep or have half of their weights.
// It returns an error if the check was cancelled, so that its result says nothing about the server.
func (p *Policy) betweenPauses(ctx context.Context, check func(context.Context)) error {
	return p.checking.Pass(ctx, func() error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		p.checks.Store(ctx, cancel)
		defer p.checks.Delete(ctx)
		check(ctx)
		return ctx.Err()
	})
}
