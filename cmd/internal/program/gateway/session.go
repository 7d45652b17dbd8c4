package gateway

import (
	"context"
	"crypto/rand"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

// Session is one rollout of a program. It is safe for concurrent use.
//
// A session reads and answers the HTTP requests, and leaves all decisions to its parts. The package comment lists them.
type Session struct {
	// gateway is nil in an inner session of the [untrainedPolicy], which has no address.
	gateway   *Gateway
	id        string
	model     *Model
	expansion *agent.Expansion

	life      *lifecycle
	counts    *counter
	waiting   *waitTime
	gate      *gate
	pictures  *pictureChecker
	scheduler *scheduler
	others    *otherCalls

	// responses and pictureStore keep what later requests of the program may refer to.
	responses    wire.Store
	pictureStore wire.Pictures
	// requests counts the requests for a reply.
	requests atomic.Int64
	// leftInPause says that the program has given up a request that a pause of the policy kept from being read.
	leftInPause atomic.Bool

	// mu guards the three fields below.
	mu sync.Mutex
	// taskPrompt is set by [Session.NoteTaskPrompt].
	taskPrompt string
	// modelNames has the first names under which the trained policy was asked.
	modelNames []string
	// stopServers close the listeners of [Session.Serve].
	stopServers []func() error

	// finishOnce sets the results of [Session.Finish] and [Session.Record], which follow it.
	finishOnce sync.Once
	state      rollout.State
	err        error
	record     *Record
}

// Open begins a rollout. ctx must be the player's context, which says how long an outage is waited for.
// The caller must call [Session.Finish].
func (g *Gateway) Open(ctx context.Context, m *Model, x agent.Expansion) *Session {
	return g.OpenAt(ctx, m, x, nil, Past{})
}

// OpenAt is [Gateway.Open] for a rollout that has branch points, or that is a branch of past.
func (g *Gateway) OpenAt(ctx context.Context, m *Model, x agent.Expansion, workspace Workspace, past Past) *Session {
	s := newSession(ctx, m, x, workspace, past)
	s.gateway = g
	g.sessions.Store(s.id, s)
	return s
}

// newSession builds the parts of a session, and connects them. workspace is nil unless the rollout may have branches.
func newSession(ctx context.Context, m *Model, x agent.Expansion, workspace Workspace, past Past) *Session {
	m, err := m.forTask(&x.Task)
	counts := newCounter()
	life := newLifecycle(ctx, counts)
	if err != nil {
		life.fail(err)
	}
	waiting := new(waitTime)
	slots := make(chan struct{}, MaxOpen)
	s := &Session{
		id:        strings.ToLower(rand.Text()),
		model:     m,
		expansion: &x,
		life:      life,
		counts:    counts,
		waiting:   waiting,
		gate:      &gate{ctx: life.ctx, slots: slots},
		pictures:  &pictureChecker{model: m, task: &x.Task, life: life, waiting: waiting},
		scheduler: newScheduler(m, &x, life, counts, waiting, workspace, past),
	}
	s.others = newOtherCalls(m, &x, life, counts, waiting, s.scheduler, slots)
	s.others.keepsAll = workspace != nil
	s.pictureStore.AreShown = s.pictures.areShown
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
	if s.life.isOver() {
		_ = l.Close() // nothing was served
		return
	}
	s.stopServers = append(s.stopServers, s.gateway.serve(l, s.id))
}

// Done is closed when the session takes no more requests: one came after the budget was spent, the policy
// has failed, or the player's context has ended.
func (s *Session) Done() <-chan struct{} { return s.life.ctx.Done() }

// Requests counts the requests for a reply, also those that were refused.
func (s *Session) Requests() int { return int(s.requests.Load()) }

// Waited is the time so far in which a model had a request of the session. It depends on the load of the
// servers, so it must not count against a time limit.
func (s *Session) Waited() time.Duration { return s.waiting.total() }

// LastActive is the last time at which a model had a request of the session. It is zero before the first request.
func (s *Session) LastActive() time.Time { return s.waiting.last() }

// OtherModels returns the names that the program has asked for and that are not the trained policy, sorted.
func (s *Session) OtherModels() []string { return s.others.names() }

// NoteTaskPrompt tells the session the text that a command gets for a task with pictures. That text names their files.
func (s *Session) NoteTaskPrompt(prompt string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taskPrompt = strings.TrimSpace(prompt)
}

// IgnoreLimit lets a request with this max_tokens use all the room in its context. It is for a limit that focus has
// told the program only because the program needs one. Call it before the first request.
func (s *Session) IgnoreLimit(maxTokens int) {
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	s.scheduler.budget.ignoredLimit = maxTokens
}

// Finish ends the session and returns its rollout, which has no score yet. stop and failure say how the program
// has ended; a limit that the session has met takes their place. An error is a [*Mismatch], or a failure of
// the infrastructure. Finish waits for the replies that the program has abandoned; see [Plays].
func (s *Session) Finish(stop rollout.StopReason, failure *rollout.Failure) (rollout.State, error) {
	s.finishOnce.Do(func() {
		s.scheduler.finishAbandoned(stop)
		if s.leftInPause.Load() {
			s.life.abandon()
		}
		s.shutDown()
		calls := s.others.finish(stop)
		s.setResults(calls, stop, failure)
	})
	return s.state, s.err
}

// Record returns what a branch needs of this rollout. It is nil unless [Gateway.OpenAt] has opened the session, and
// [Session.Finish] has ended it.
func (s *Session) Record() *Record { return s.record }

// shutDown refuses further requests for the trained policy, cancels the open ones, and waits for them. After it, only
// the calls of other models change the session.
func (s *Session) shutDown() {
	s.scheduler.close()
	if s.gateway != nil {
		s.gateway.sessions.Delete(s.id)
	}
	s.gate.close()
	s.scheduler.drain()

	s.mu.Lock()
	stopServers := s.stopServers
	s.mu.Unlock()
	for _, stop := range stopServers {
		_ = stop() // the sandbox may have closed its listener
	}
}

// setResults builds the rollout and its record, after all requests and all calls of other models have ended.
func (s *Session) setResults(calls []*otherCall, stop rollout.StopReason, failure *rollout.Failure) {
	causes := s.life.stopCauses()
	if causes.err == nil {
		causes.err = s.scheduler.checkBranchPointReached(stop)
	}
	s.err = causes.err

	turns, refusedPrompts := s.scheduler.results()
	s.mu.Lock()
	builder := rolloutBuilder{model: s.model, expansion: s.expansion, taskPrompt: s.taskPrompt, causes: causes, counts: s.counts.snapshot()}
	s.mu.Unlock()
	builder.unanswered = s.scheduler.unansweredTurns()
	builder.past = s.scheduler.replayer.past
	builder.viewTimes = s.scheduler.viewTimes
	dropOverlappedPoints(slices.Concat(turns, builder.unanswered), calls)
	state, log := builder.build(turns, stop, failure)
	if s.scheduler.workspace != nil {
		s.record = builder.newRecord(state, log, calls, refusedPrompts)
	}
	s.state = s.others.untrained.finish(state, builder.counts, s.record)
}
