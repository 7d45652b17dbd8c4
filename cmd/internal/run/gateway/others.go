package gateway

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"focus/cmd/internal/run/gateway/wire"
	"focus/cmd/internal/run/tally"
	"focus/internal/blame"
	"focus/internal/chatapi"
	"focus/rollout"
)

// The most requests of a rollout for one name. The time of these models is not the program's, so without such
// a limit a loop would hardly end.
const (
	MaxPassedOn  = 10_000
	MaxUntrained = 1_000
)

// otherCall is one request for a model that is not the trained policy. Session.mu guards the fields that change.
type otherCall struct {
	model *otherModel
	// digest stands for the model, the route and the body.
	digest string
	// OtherRecord has its Body only in a rollout that branches.
	OtherRecord
	// equalBefore counts the earlier calls with the same digest.
	equalBefore int
	// answeredAt is a time of the session's clock, or 0. done is closed after it is set.
	answeredAt int
	done       chan struct{}
	// inOutage says that the server has failed at least once.
	inOutage atomic.Bool

	// waiters counts the open requests: the first one and its retries.
	waiters   int
	delivered bool
	// afterLimit says that the request came when the policy took no more.
	afterLimit bool
	// givenUp says that a client has stopped waiting by itself.
	givenUp bool
	// forgotten says that the answer was too large to be kept after its delivery.
	forgotten bool
}

// otherCalls is the part of a session that serves the models that are not the trained policy. It outlives a limit of
// the rollout, because a function may then still ask its judge for the reward.
type otherCalls struct {
	ctx    context.Context
	cancel context.CancelFunc
	// closing ends the handlers, while their calls go on.
	closing           context.Context
	close             context.CancelFunc
	handlers, running sync.WaitGroup

	calls    []*otherCall
	byDigest map[string][]*otherCall
	// perName counts the calls of each model.
	perName map[string]int
	// untrained has a session for each name of the untrained policy that was asked.
	untrained map[string]*Session
	// toReplay has the parent's requests from before the branch point that the program has not sent yet.
	toReplay []OtherRecord
	// firstName is the first name under which the trained policy was asked.
	firstName string
}

func (o *otherCalls) begin(ctx context.Context) {
	o.ctx, o.cancel = context.WithCancel(ctx)
	o.closing, o.close = context.WithCancel(o.ctx)
	o.byDigest = map[string][]*otherCall{}
	o.perName = map[string]int{}
	o.untrained = map[string]*Session{}
}

// OtherModels returns the names that the program has asked for and that are not the trained policy, sorted.
func (s *Session) OtherModels() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.others.perName))
}

// serveOther answers a request for a model that is not the trained policy, and reports whether it was one.
func (s *Session) serveOther(w http.ResponseWriter, r *http.Request, route wire.Route) (served bool) {
	path := wire.ModelRoute(r)
	if path == "" || len(s.model.others) == 0 || !s.enterOther() {
		return false
	}
	defer s.others.handlers.Done()
	defer s.recoverPanic()
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-s.others.closing.Done():
		return false
	}
	body, err := readInTime(s.others.closing, w, r, s.model.maxBody())
	if err != nil {
		route.API.WriteError(w, s.refuse(err))
		return true
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	r.Header.Del("Content-Encoding")
	model := s.model.others[wire.ModelOf(body)]
	if model == nil {
		return false
	}
	call := s.callFor(model, r, chatapi.RawRequest{Route: path, Body: body, Header: r.Header.Clone(), Anthropic: model.anthropic})
	if call == nil {
		route.API.WriteError(w, s.endError())
		return true
	}
	s.deliver(r.Context(), &heldAnswer{w: w, api: route.API, stream: wire.IsStream(body)}, call)
	return true
}

// enterOther reports whether the session still takes such requests. If so, the caller must call handlers.Done.
func (s *Session) enterOther() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.others.closing.Err() != nil {
		return false
	}
	s.others.handlers.Add(1)
	return true
}

// callFor returns the call that a request retries, or a new one. It returns nil if the session has failed.
func (s *Session) callFor(model *otherModel, r *http.Request, request chatapi.RawRequest) *otherCall {
	digest := fmt.Sprintf("%q %s %x", model.name, request.Route, sha256.Sum256(request.Body))
	// A picture in a body is only compared with another one, so its hash is enough.
	hashed := wire.WithHashedFiles(request.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	o := &s.others
	if s.err != nil {
		return nil
	}
	if call := retriedCall(o.byDigest[digest], r.Header); call != nil {
		call.waiters++
		tally.CountRetries.Add(s.counts, 1)
		return call
	}
	if o.perName[model.name] >= model.maxCalls() {
		// Nothing tells whether the policy or the program has caused the loop, so there is no reward.
		s.failOther(model, blame.Mark(blame.Refused, fmt.Errorf("the program has sent %d requests in one rollout, which is the limit: does it loop?", model.maxCalls())))
		return nil
	}
	s.clock++
	call := &otherCall{
		model: model, digest: digest, equalBefore: len(o.byDigest[digest]), done: make(chan struct{}), waiters: 1, afterLimit: s.limit != "",
		OtherRecord: OtherRecord{Model: model.name, Route: request.Route, Asked: s.clock},
	}
	if s.workspace != nil {
		call.Body = hashed
	}
	o.calls = append(o.calls, call)
	o.byDigest[digest] = append(o.byDigest[digest], call)
	o.perName[model.name]++
	s.markShown(hashed)
	if len(s.toReplay) > 0 {
		return s.replayCall(call)
	}
	tally.GroupModels.Of(model.name).Add(s.counts, 1)
	s.waiting.begin()
	request.OnOutage = func() { call.inOutage.Store(true) }
	o.running.Go(func() { s.runCall(call, request) })
	return call
}

func (m *otherModel) maxCalls() int {
	if m.client == nil {
		return MaxUntrained
	}
	return MaxPassedOn
}

// retriedCall returns the one of equal calls that a request retries, or nil. Any other equal request gets an answer of
// its own, as the server would give it: a program may ask its judge three times for a vote.
func retriedCall(equal []*otherCall, h http.Header) *otherCall {
	for _, call := range equal {
		if !call.delivered && call.waiters == 0 {
			return call
		}
	}
	// The retry can come before the end of the first connection is noticed.
	if n := len(equal); n > 0 && wire.IsRetry(h) && !equal[n-1].forgotten {
		return equal[n-1]
	}
	return nil
}

// runCall gets the answer of a call. It goes on without a client, so that a retry or the next try of the
// rollout finds the answer.
func (s *Session) runCall(call *otherCall, request chatapi.RawRequest) {
	defer close(call.done)
	defer s.recoverPanic()
	ask := s.askServer
	if call.model.client == nil {
		ask = s.askUntrained
	}
	answer, err := ask(call, request)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting.end()
	if err != nil {
		s.failOther(call.model, fmt.Errorf("POST %s: %w", request.Route, err))
		return
	}
	s.clock++
	call.answeredAt = s.clock
	call.Answer = answer
}

// askServer returns the answer of another server, from the log if that has it.
func (s *Session) askServer(call *otherCall, request chatapi.RawRequest) (answer chatapi.RawAnswer, err error) {
	client, log := call.model.client, s.expansion.Log
	// The key has the branch, so the rollouts of a group get answers of their own.
	key := log.QuestionKey("model", client.Name, client.Model, call.digest, strconv.Itoa(call.equalBefore))
	if log.Get(key, &answer) {
		return answer, nil
	}
	request.Body = wire.WithModel(request.Body, client.Model)
	answer, err = client.Forward(s.others.ctx, request)
	if err != nil {
		return answer, fmt.Errorf("%s: %w", client.Name, err)
	}
	log.Put(key, answer)
	return answer, nil
}

// otherModelError is a failure of a model that is not the trained policy.
type otherModelError struct{ error }

func (e otherModelError) Unwrap() error { return e.error }
func (otherModelError) Cause() string   { return "other_model" }

// failOther ends the session without a reward, also after a limit. What the program does without its judge or its
// simulated user says nothing about the policy. The caller holds s.mu.
func (s *Session) failOther(model *otherModel, err error) {
	// After the end, an error is only the effect of the cancellation.
	if s.others.ctx.Err() == nil && s.err == nil {
		s.err = otherModelError{fmt.Errorf("player.models.%s: %w", model.name, err)}
		s.cancel()
		s.others.cancel()
	}
}

// finishOthers ends the calls of a session that was shut down. stop says how the program has ended.
func (s *Session) finishOthers(stop rollout.StopReason) {
	o := &s.others
	s.mu.Lock()
	o.close()
	s.mu.Unlock()
	o.handlers.Wait()

	if missed := s.missedCall(stop); missed != nil {
		// The answers go to the log first. So the next try gets them at once, and an outage uses up only one try.
		o.running.Wait()
		s.mu.Lock()
		s.failOther(missed.model, fmt.Errorf("the program did not wait for the answer to POST %s: raise the timeout of its client", missed.Route))
		s.mu.Unlock()
	}
	o.cancel()
	o.running.Wait()
	s.dropOverlappedPoints()
}

// missedCall returns a call whose answer the program has gone without, or nil. Say its client gives up on a judge
// after 30 seconds of an outage. Whether the program then fails or takes a default, the policy is not the cause.
func (s *Session) missedCall(stop rollout.StopReason) *otherCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return nil
	}
	endedByFocus := s.limit != "" || stop == rollout.StopTimeLimit
	for _, call := range s.others.calls {
		// A retry without a sign can come before the first connection has ended, and is then a later call.
		sameOrLater := s.others.byDigest[call.digest][call.equalBefore:]
		arrived := slices.ContainsFunc(sameOrLater, func(c *otherCall) bool { return c.delivered })
		if !arrived && (call.givenUp || !endedByFocus) {
			return call
		}
	}
	return nil
}
