package gateway

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/tally"
	"focus/internal/client/chatapi"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// These are the most requests of a rollout for one name: MaxPassedOn for another server, and MaxUntrained for the
// policy without training. Waiting for these models does not count against the program's time limit, so without these
// limits a loop would hardly end.
const (
	MaxPassedOn  = 10_000
	MaxUntrained = 1_000
)

// otherCall is one request for a model that is not the trained policy. The lock of [otherCalls] guards the fields that change.
type otherCall struct {
	model *otherModel
	// digest is equal for calls with the same model, route and body.
	digest string
	// OtherRecord has its Body only in a rollout that branches.
	OtherRecord
	requestTime time.Time
	// equalBefore counts the earlier calls with the same digest.
	equalBefore int
	// answeredAt is the time of the answer on the session's clock, or 0 if there is none yet. done is closed when the
	// call has ended.
	answeredAt int
	done       chan struct{}
	// inOutage says that the server has failed at least once.
	inOutage atomic.Bool

	// waiters counts the open requests: the first one and its retries.
	waiters   int
	delivered bool
	// afterLimit says that the request came after the rollout had reached a limit of turns or tokens.
	afterLimit bool
	// givenUp says that a client has stopped waiting for the answer, and that focus has not made it stop.
	givenUp bool
	// forgotten says that the answer was too large to be kept after its delivery.
	forgotten bool
}

// id is equal for the same call in each play of a rollout.
func (c *otherCall) id() string { return fmt.Sprint(c.digest, " ", c.equalBefore) }

// timeline orders the requests for other models among the turns of the trained policy. The [scheduler] implements it.
type timeline interface {
	// placeOtherRequest sets the time of a request in request.Asked, and notes which replies of the policy the body
	// shows. In the replay of a branch, it also sets request.Answer to the parent's answer, and returns the time of
	// that answer. Otherwise it returns 0. An error means that the session has ended.
	placeOtherRequest(request *OtherRecord, body []byte) (answeredAt int, err error)
	// placeOtherAnswer returns the time of an answer that has just arrived.
	placeOtherAnswer() (answeredAt int)
}

// otherCalls serves the requests of a session for the models that are not the trained policy, such as a judge or a
// simulated user. It is safe for concurrent use.
type otherCalls struct {
	model     *Model
	expansion *agent.Expansion
	life      *lifecycle
	counts    *counter
	waiting   *waitTime
	timeline  timeline
	untrained *untrainedPolicy
	// keepsAll says that the rollout may have branches, which need the body and the answer of each call.
	keepsAll bool

	// gate lets the handlers in. endHandlers ends its context, and so the handlers, while their calls go on.
	gate        *gate
	endHandlers context.CancelFunc
	running     sync.WaitGroup

	// mu guards the fields below, and the fields of the calls that change.
	mu sync.Mutex
	// calls has all calls in the order of their requests, and byDigest groups the equal ones.
	calls    []*otherCall
	byDigest map[string][]*otherCall
	// perName counts the calls of each model.
	perName map[string]int
}

// newOtherCalls returns the part of a session that serves other models. slots is the channel of the session's [gate].
func newOtherCalls(m *Model, x *agent.Expansion, life *lifecycle, counts *counter, waiting *waitTime, turns timeline, slots chan struct{}) *otherCalls {
	handlerCtx, endHandlers := context.WithCancel(life.otherCtx)
	return &otherCalls{
		model:       m,
		expansion:   x,
		life:        life,
		counts:      counts,
		waiting:     waiting,
		timeline:    turns,
		untrained:   newUntrainedPolicy(m.untrained, x, life),
		gate:        &gate{ctx: handlerCtx, slots: slots},
		endHandlers: endHandlers,
		byDigest:    map[string][]*otherCall{},
		perName:     map[string]int{},
	}
}

// names returns the names that the program has asked for and that are not the trained policy, sorted.
func (o *otherCalls) names() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Sorted(maps.Keys(o.perName))
}

// serve answers a request for a model that is not the trained policy, and reports whether it was one.
func (o *otherCalls) serve(w http.ResponseWriter, r *http.Request, route wire.Route) (served bool) {
	path := wire.ModelRoute(r)
	if path == "" || len(o.model.others) == 0 || !o.gate.enter() {
		return false
	}
	defer o.gate.leave()
	defer o.life.recoverPanic()
	if !o.gate.takeSlot() {
		return false
	}
	defer o.gate.freeSlot()
	body, err := readInTime(o.gate.ctx, w, r, o.model.maxBody())
	if err != nil {
		route.API.WriteError(w, o.life.refuse(err))
		return true
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	r.Header.Del("Content-Encoding")
	model := o.model.others[wire.ModelOf(body)]
	if model == nil {
		return false
	}
	call := o.callFor(model, r, chatapi.RawRequest{Route: path, Body: body, Header: r.Header.Clone(), Anthropic: model.anthropic})
	if call == nil {
		route.API.WriteError(w, o.life.endError())
		return true
	}
	o.deliver(r.Context(), &heldAnswer{w: w, api: route.API, stream: wire.IsStream(body)}, call)
	return true
}

// callFor returns the call that a request retries, or starts a new one. It returns nil if the session has failed.
func (o *otherCalls) callFor(model *otherModel, r *http.Request, request chatapi.RawRequest) *otherCall {
	digest := fmt.Sprintf("%q %s %x", model.name, request.Route, sha256.Sum256(request.Body))
	// A picture in a body is only compared with another one, so its hash is enough.
	hashed := wire.WithHashedFiles(request.Body)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.life.stopCauses().err != nil {
		return nil
	}
	if call := retriedCall(o.byDigest[digest], r.Header); call != nil {
		call.waiters++
		o.counts.add(tally.CountRetries)
		return call
	}
	if o.perName[model.name] >= model.maxCalls() {
		// Nothing tells whether the policy or the program has caused the loop, so there is no reward.
		o.life.failOther(model.name, blame.Mark(blame.Refused, fmt.Errorf("the program has sent %d requests in one rollout, which is the limit: does it loop?", model.maxCalls())))
		return nil
	}
	call := &otherCall{
		model: model, digest: digest, equalBefore: len(o.byDigest[digest]), done: make(chan struct{}), waiters: 1,
		afterLimit: o.life.stopCauses().limit != "",
		Model:      model.name, Route: request.Route, requestTime: time.Now(),
	}
	if o.keepsAll {
		call.Body = hashed
	}
	o.calls = append(o.calls, call)
	o.byDigest[digest] = append(o.byDigest[digest], call)
	o.perName[model.name]++
	shown := hashed
	if wire.RouteOf(r).Kind == wire.CountTokens {
		shown = nil // no model reads the text of a count
	}
	var err error
	call.answeredAt, err = o.timeline.placeOtherRequest(&call.OtherRecord, shown)
	if err != nil {
		return nil
	}
	// A branch has got the parent's answer, so no model is asked.
	if call.answeredAt > 0 {
		close(call.done)
		return call
	}
	o.counts.add(tally.GroupModels.Of(model.name))
	o.waiting.begin()
	request.OnOutage = func() { call.inOutage.Store(true) }
	o.running.Go(func() { o.runCall(call, request) })
	return call
}

// maxCalls returns the most requests that one rollout may send to the model.
func (m *otherModel) maxCalls() int {
	if m.client == nil {
		return MaxUntrained
	}
	return MaxPassedOn
}

// retriedCall returns the earlier call that a request retries, or nil. equal has the calls with the same body. A
// request that is no retry gets an answer of its own, as the server would give it: a program may ask its judge three
// times for a vote.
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
func (o *otherCalls) runCall(call *otherCall, request chatapi.RawRequest) {
	defer close(call.done)
	defer o.life.recoverPanic()
	ask := o.askServer
	if call.model.client == nil {
		ask = o.untrained.ask
	}
	answer, err := ask(call, request)

	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting.end()
	if err != nil {
		o.life.failOther(call.model.name, fmt.Errorf("POST %s: %w", request.Route, err))
		return
	}
	call.answeredAt = o.timeline.placeOtherAnswer()
	call.Answer = answer
}

// askServer returns the answer of another server to a call. If the run's log has that answer from an earlier try, the
// server is not asked.
func (o *otherCalls) askServer(call *otherCall, request chatapi.RawRequest) (answer chatapi.RawAnswer, err error) {
	client, log := call.model.client, o.expansion.Log
	// The key has the branch, so the rollouts of a group get answers of their own.
	key := log.QuestionKey("model", client.Name, client.Model, call.digest, strconv.Itoa(call.equalBefore))
	if log.Get(key, &answer) {
		return answer, nil
	}
	request.Body = wire.WithModel(request.Body, client.Model)
	answer, err = client.Forward(o.life.otherCtx, request)
	if err != nil {
		return answer, fmt.Errorf("%s: %w", client.Name, err)
	}
	log.Put(key, answer)
	return answer, nil
}

// finish ends all requests and calls after the program has ended, and returns the calls in the order of their
// requests. stop says how the program has ended.
func (o *otherCalls) finish(stop rollout.StopReason) []*otherCall {
	o.endHandlers()
	o.gate.close()

	// If the program has also abandoned a reply of the policy, the next play needs these answers as well.
	if errors.As(o.life.stopCauses().err, new(abandonedError)) {
		o.running.Wait()
	}
	if missed := o.missedCall(stop); missed != nil {
		// The answers go to the log first. So the next play gets them at once.
		o.running.Wait()
		o.life.failOther(missed.model.name, abandonedError{fmt.Errorf("the program did not wait for the answer to POST %s", missed.Route)})
	}
	o.life.cancelOther()
	o.running.Wait()
	return o.calls
}

// missedCall returns a call whose answer the program has gone without, or nil. Say its client gives up on a judge
// after 30 seconds of an outage. Whether the program then fails or takes a default, the policy is not the cause.
func (o *otherCalls) missedCall(stop rollout.StopReason) *otherCall {
	o.mu.Lock()
	defer o.mu.Unlock()
	causes := o.life.stopCauses()
	if causes.err != nil {
		return nil
	}
	endedByFocus := causes.limit != "" || stop == rollout.StopTimeLimit
	for _, call := range o.calls {
		// A retry that no header marks can come before the first connection has ended, and is then a later call with
		// the same digest. Its delivery counts too.
		sameOrLater := o.byDigest[call.digest][call.equalBefore:]
		arrived := slices.ContainsFunc(sameOrLater, func(c *otherCall) bool { return c.delivered })
		if !arrived && (call.givenUp || !endedByFocus) {
			return call
		}
	}
	return nil
}
