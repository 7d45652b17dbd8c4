package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/ctxsync"
	"focus/policy"
	"focus/policy/internal/dialect"
)

// pauser keeps requests, health checks and probes away from the servers while their weights change.
type pauser struct {
	fleet   *fleet
	served  *servedModel
	aborter *aborter

	// sending is the gate for the requests of rollouts, and checking is the gate for health checks and probes.
	// A pause shuts them in this order.
	sending, checking ctxsync.Gate
	// checks has the function that cancels each running check, by its context.
	checks sync.Map
	// pausing counts the pauses that are waiting for running requests to end.
	pausing atomic.Int32
}

func newPauser(fleet *fleet, served *servedModel, aborter *aborter) *pauser {
	return &pauser{fleet: fleet, served: served, aborter: aborter, sending: ctxsync.NewGate(), checking: ctxsync.NewGate()}
}

// outsidePause waits until there is no pause, and calls send. No pause is complete before send has returned.
func (p *pauser) outsidePause(ctx context.Context, send func() error) error {
	return p.sending.Pass(ctx, send)
}

// isBeginning reports whether a pause is waiting for running requests to end, and so is aborting them.
func (p *pauser) isBeginning() bool { return p.pausing.Load() > 0 }

// pause keeps all requests and checks away from the servers. It aborts the running requests, so that it need not wait
// for the longest reply. A server without a route for that finishes them.
func (p *pauser) pause(ctx context.Context) (resume func(), err error) {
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
			p.aborter.awaitAll()
			return func() {
				p.served.weightChanges.Add(1) // the weights may have changed, also if they keep their name
				p.checking.Open()
				p.sending.Open()
			}, nil
		}
	}
}

func (p *pauser) abortAll() {
	for _, r := range p.fleet.all() {
		var ids []string
		for id := range r.running.Range {
			ids = append(ids, id.(string))
		}
		p.aborter.abortEach(r, ids)
	}
}

// stopChecks lets the running checks end, and cancels those of a server that hangs. It comes after the
// last request, because only a check ends the requests to a dead machine.
func (p *pauser) stopChecks(ctx context.Context) error {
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
func (p *pauser) betweenPauses(ctx context.Context, check func(context.Context)) error {
	return p.checking.Pass(ctx, func() error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		p.checks.Store(ctx, cancel)
		defer p.checks.Delete(ctx)
		check(ctx)
		return ctx.Err()
	})
}

// hold sends no new request until release is called. One that waited in a paused server would be sampled
// with the new weights, but count for the old ones. Requests that cannot be aborted get a second to
// reach their server, whose own pause ends them. After that, drain waits until their replies are checked.
func (p *pauser) hold(ctx context.Context) (drain, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	var resume func()
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		resume, _ = p.pause(ctx) // it fails only if it is released first
	}()
	wait := func(most time.Duration) {
		select {
		case <-drained:
		case <-time.After(most):
		}
	}
	wait(time.Second)
	return func() { wait(answerTimeout) }, func() {
		for _, r := range p.fleet.all() {
			r.aborted.Store(true) // it stays paused if its update has failed
		}
		cancel()
		<-drained
		if resume != nil {
			resume()
		}
	}
}

// endedByPause reports whether err comes from the abort with which a pause begins.
func (p *pauser) endedByPause(o *dialect.Request, err error) bool {
	kind := kindOf(err)
	// A request for scores that was aborted has too few of them, which looks like a bad reply.
	aborted := kind == policy.KindAborted || o.Score && kind == policy.KindBadReply
	return aborted && p.isBeginning()
}
