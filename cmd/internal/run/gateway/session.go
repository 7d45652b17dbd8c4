package gateway

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"focus/agent"
	"focus/cmd/internal/run/gateway/wire"
	"focus/internal/blame"
	"focus/policy"
	"focus/rollout"
)

// Session is one rollout of a program. It is safe for concurrent use.
type Session struct {
	gateway   *Gateway
	model     *Model
	expansion agent.Expansion
	id        string
	// playerCtx is the context of the player. ctx also ends when the session is over, which cancel causes.
	playerCtx, ctx context.Context
	cancel         context.CancelFunc
	// slots has an element for each request that is being served.
	slots chan struct{}
	// busy counts the handlers and the generations.
	busy       sync.WaitGroup
	finishOnce sync.Once
	state      rollout.State
	responses  wire.Store
	pictures   wire.Pictures
	// measured has the [pictureSize] of each picture that the policy has rendered for this session.
	measured sync.Map

	// mu guards the fields below.
	mu sync.Mutex
	// taskPrompt is set by [Session.NoteTaskPrompt].
	taskPrompt string
	roots      []*root
	// plainRoot is the start of the histories of Completions.
	plainRoot node
	// turns has the turns that have a reply or wait for one, in the order of their requests.
	turns         []*turn
	turnByID      map[string]*turn
	conversations []*conversation
	// firstSystemText has the first version of each system message, by its text without the volatile parts.
	firstSystemText map[string]string
	// counts become [rollout.State.Counts].
	counts map[string]int
	// clock goes up by one when a generation starts or ends. It orders requests and replies.
	clock int
	// requests counts the requests for a reply.
	requests int

	// sampledTokens counts the ids of all replies. reservedTokens counts those that running generations may sample.
	sampledTokens, reservedTokens int
	// running counts the generations that have not ended.
	running int
	// generationEnded is closed when a generation ends. It is nil while nobody waits for that.
	generationEnded chan struct{}
	waiting         waitTime
	others          otherCalls

	// stopServers close the listeners of [Session.Serve].
	stopServers []func() error
	// limit is the budget or the token of pictures that has ended the session, and err the failure that has.
	limit rollout.StopReason
	err   error
	// lastRefusal is why the model's own tokens have cost a request its turn. It is nil again once a later request
	// has got one.
	lastRefusal *rollout.Failure
	// unserved is the first refusal of any other kind. With it, the rollout has no reward.
	unserved *rollout.Failure

	branchState
}

// Open begins a rollout. ctx must be that of the player, which says how long an outage is waited for.
// The caller must call [Session.Finish].
func (g *Gateway) Open(ctx context.Context, m *Model, x agent.Expansion) *Session {
	m, err := m.forTask(&x.Task)
	s := &Session{
		gateway:         g,
		model:           m,
		expansion:       x,
		id:              strings.ToLower(rand.Text()),
		playerCtx:       ctx,
		slots:           make(chan struct{}, MaxOpen),
		turnByID:        map[string]*turn{},
		firstSystemText: map[string]string{},
		counts:          map[string]int{},
	}
	s.ctx, s.cancel = context.WithCancel(ctx)
	s.others.begin(ctx)
	s.pictures.AreShown = s.showsPictures
	if err != nil {
		s.failUnlocked(err)
	}
	g.sessions.Store(s.id, s)
	return s
}

// URL is the base address of the session, without /v1.
func (s *Session) URL() string { return s.gateway.url + s.Path() }

// Path is the path of [Session.URL]. A request may leave it out.
func (s *Session) Path() string { return sessionPathPrefix + s.id }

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
	s.stopServers = append(s.stopServers, s.gateway.serve(l, s.id))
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

// Waited is the time so far in which a model had a request of the session. It depends on the load of the
// servers, so it must not count against a time limit.
func (s *Session) Waited() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.waiting.total()
}

// Finish ends the session and returns its rollout, which has no score yet. stop and failure say how the program
// has ended; a limit that the session has met takes their place. An error is a [*Mismatch], or a failure of
// the infrastructure.
func (s *Session) Finish(stop rollout.StopReason, failure *rollout.Failure) (rollout.State, error) {
	s.finishOnce.Do(func() {
		s.shutDown()
		s.finishOthers(stop)
		if s.err == nil {
			s.err = s.checkBranchPointReached(stop)
		}
		s.state = s.withUntrainedTurns(s.buildRollout(stop, failure))
	})
	return s.state, s.err
}

// shutDown refuses further requests, cancels the open ones, and waits for them. After it, only the calls
// of other models change the session.
func (s *Session) shutDown() {
	s.mu.Lock()
	// If the job was stopped, the program did not end by itself, and must not be scored.
	if s.err == nil {
		s.err = s.playerCtx.Err()
	}
	s.cancel()
	s.endReplay()
	s.mu.Unlock()

	s.gateway.sessions.Delete(s.id)
	s.busy.Wait()
	for _, stop := range s.stopServers {
		_ = stop() // the sandbox may have closed its listener
	}
	for _, c := range s.conversations {
		c.reservation.End()
	}
}

// fail ends the session with a failure of the infrastructure. The caller holds s.mu.
func (s *Session) fail(err error) {
	// After the end, an error is only the effect of the cancellation, and must not cost the rollout its reward.
	if s.ctx.Err() == nil {
		s.err = err
		if errors.Is(err, policy.ErrNoPictures) {
			s.err = blame.Mark(blame.Job, err)
		}
		s.cancel()
	}
}

// failUnlocked is [Session.fail] for a caller that does not hold s.mu.
func (s *Session) failUnlocked(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail(err)
}
