package fake

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"focus/rollout"
)

// engine has the slots and the running requests of a server.
type engine struct {
	slots   chan struct{}
	waiting atomic.Int64
	// aborts has a channel for each request that can be aborted, by its name in an abort.
	aborts sync.Map
}

// compute waits for the simulated GPU, or else for a slot and the latency.
func (s *Server) compute(ctx context.Context, req *Request, reply *Reply) {
	e := &s.engine
	latency := s.config.Latency.of(req, len(reply.Tokens))
	var aborted chan struct{}
	if s.config.Interruptible {
		name := req.name()
		aborted = make(chan struct{})
		e.aborts.Store(name, aborted)
		defer e.aborts.Delete(name)
	}
	if s.gpu != nil {
		s.simulate(ctx, req, reply, aborted)
		return
	}
	if s.config.Slots > 0 {
		if !s.takeSlot(ctx, aborted) {
			reply.abort(0)
			return
		}
		defer func() { <-e.slots }()
	}
	due := time.Now().Add(latency)
	s.waitUnless(ctx, latency, aborted)
	// Time is left only after an abort. The reply loses the ids that this time would have sampled.
	if left := time.Until(due); left > 0 {
		reply.abort(len(reply.Tokens) - 1 - int(left/max(1, s.config.Latency.PerToken)))
	}
}

// abort ends a reply after n ids.
func (rep *Reply) abort(n int) {
	rep.cut(max(0, n))
	rep.Finish = rollout.FinishAbort
}

func (s *Server) takeSlot(ctx context.Context, aborted <-chan struct{}) bool {
	s.engine.waiting.Add(1)
	defer s.engine.waiting.Add(-1)
	select {
	case s.engine.slots <- struct{}{}:
	case <-aborted:
		return false
	case <-ctx.Done():
		s.stall(ctx)
	case <-s.closed:
		s.stall(ctx)
	}
	return true
}

// SetWeights sets the name that /weight_info gives. A server has that route only after the first call.
func (s *Server) SetWeights(name string) { s.weights.Store(&name) }
