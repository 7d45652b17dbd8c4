package gateway

import (
	"context"
	"crypto/rand"
	"net"
	"strings"
	"sync"
	"time"

	"focus/agent"
	"focus/rollout"
)

// Session is one rollout of a program. It is safe for concurrent use.
type Session struct {
	gateway *Gateway
	model   *Model
	x       agent.Expansion
	id      string
	// play is the context of the player. ctx also ends when the session is over.
	play, ctx context.Context
	cancel    context.CancelFunc
	places    chan struct{}
	// busy counts the handlers and the generations.
	busy     sync.WaitGroup
	finished sync.Once
	state    rollout.State

	mu    sync.Mutex
	roots []*root
	// samples has the turns that are taken or under way, in the order of their requests.
	samples []*sample
	byID    map[string]*sample
	lines   []*line
	// systems has the first version of each system message by its text without the volatile parts.
	systems map[string]string
	counts  map[string]int
	// clock orders requests and replies.
	clock, requests int
	// spent counts the sampled ids, and reserved those that running generations may sample.
	spent, reserved, running int
	// freed is closed when a generation ends. It is nil while nobody waits for that.
	freed  chan struct{}
	since  time.Time
	waited time.Duration
	stops  []func() error
	// limit is the budget that has ended the session, and err the failure that has.
	limit rollout.StopReason
	err   error
	// refused is why the last request got no turn.
	refused *rollout.Failure
	branching
}

// Open begins a rollout. ctx must be that of the player, which has the log's key and the job's patience.
// The caller must call [Session.Finish].
func (g *Gateway) Open(ctx context.Context, m *Model, x agent.Expansion) *Session {
	s := &Session{
		gateway: g, model: m, x: x, id: strings.ToLower(rand.Text()), play: ctx, places: make(chan struct{}, MaxOpen),
		byID: map[string]*sample{}, systems: map[string]string{}, counts: map[string]int{},
	}
	s.ctx, s.cancel = context.WithCancel(ctx)
	g.sessions.Store(s.id, s)
	return s
}

// URL is the base address of the session, without /v1.
func (s *Session) URL() string { return s.gateway.url + s.Path() }

// Path is the path of [Session.URL]. A request may leave it out.
func (s *Session) Path() string { return "/s/" + s.id }

// Key is the API key of the session.
func (s *Session) Key() string { return s.gateway.keyOf(s.id) }

// Serve also serves this session, and no other, on l. It returns at once, and [Session.Finish] closes l.
func (s *Session) Serve(l net.Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		_ = l.Close() // nothing was served
		return
	}
	s.stops = append(s.stops, s.gateway.serve(l, s.id))
}

// Done is closed when the session takes no more requests: one came after the budget was spent, the policy
// has failed, or the player's context has ended.
func (s *Session) Done() <-chan struct{} { return s.ctx.Done() }

// Requests counts the requests for a reply, also those that were refused.
func (s *Session) Requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

// Waited is the time so far in which the policy had a request of the session. It depends on the load of the
// servers, so it must not count against a time limit.
func (s *Session) Waited() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running > 0 {
		return s.waited + time.Since(s.since)
	}
	return s.waited
}

// Finish ends the session and returns its rollout, which has no score yet. why and f say how the program has
// ended; a limit that the session has met takes their place. An error is a [*Mismatch], or a failure of
// the infrastructure.
func (s *Session) Finish(why rollout.StopReason, f *rollout.Failure) (rollout.State, error) {
	s.finished.Do(func() {
		s.mu.Lock()
		if s.err == nil {
			s.err = s.play.Err()
		}
		s.cancel()
		s.mu.Unlock()
		s.gateway.sessions.Delete(s.id)
		s.busy.Wait()
		for _, stop := range s.stops {
			_ = stop() // the sandbox may have closed its listener
		}
		for _, l := range s.lines {
			l.held.End()
		}
		if s.err == nil {
			s.err = s.unreached(why)
		}
		s.state = s.rollout(why, f)
	})
	return s.state, s.err
}

// fail ends the session with a failure of the infrastructure. The caller holds s.mu.
func (s *Session) fail(err error) {
	if s.ctx.Err() == nil {
		s.err = err
		s.cancel()
	}
}
