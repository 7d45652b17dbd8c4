package gateway

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/host/pausetime"
)

// serve answers a request that has the key of the session.
func (s *Session) serve(w http.ResponseWriter, r *http.Request, route wire.Route) {
	if s.others.serve(w, r, route) {
		return
	}
	route.Store = &s.responses
	route.IgnoredFields = s.model.ignoredFields
	route.Pictures = &s.pictureStore
	if route.Kind == wire.Stored {
		// The request may name a response of another model, which the real API would know. So a failure counts as a
		// refusal, and the rollout gets no reward in place of a 0.
		if err := s.responses.Serve(w, r, &s.pictureStore); err != nil {
			route.API.WriteError(w, s.scheduler.refuse(err))
		}
		return
	}
	if route.Kind == wire.Unknown {
		s.refuseRoute(w, r, route.API)
		return
	}
	if route.ServeWithoutPolicy(w, r, wire.Model{Name: s.model.Name(), Window: s.model.Window(), Listed: s.model.listed}) {
		return
	}
	s.handle(w, r, route)
}

// handle answers a request for a reply or for a count of tokens.
func (s *Session) handle(w http.ResponseWriter, r *http.Request, route wire.Route) {
	if !s.gate.enter() {
		route.API.WriteError(w, errSessionOver)
		return
	}
	defer s.gate.leave()
	defer s.life.recoverPanic()
	if route.Kind == wire.Generate {
		s.requests.Add(1)
	}
	watch := pausetime.Start(s.scheduler.pausedTime())
	if !s.gate.takeSlot() {
		route.API.WriteError(w, errSessionOver)
		return
	}
	defer s.gate.freeSlot()
	req, err := s.read(w, r, route)
	// A client can give up while it waits for a slot, because paused requests hold all of them.
	if errors.Is(err, context.Canceled) && watch.Paused() > 0 && !s.life.isOver() {
		s.leftInPause.Store(true)
	}
	if err != nil {
		route.API.WriteError(w, s.scheduler.refuse(err))
		return
	}
	if route.Kind == wire.CountTokens {
		s.serveTokenCount(r.Context(), w, req)
		return
	}
	s.noteModelName(req.Model)
	s.serveReply(r.Context(), w, req)
}

// read reads and parses the body of a request, and checks its size.
func (s *Session) read(w http.ResponseWriter, r *http.Request, route wire.Route) (*wire.Request, error) {
	body, err := readInTime(s.life.ctx, w, r, s.model.maxBody())
	if err != nil {
		return nil, err
	}
	req, err := route.Parse(body, r.Header)
	if err != nil && r.Context().Err() != nil {
		return nil, context.Canceled // the program has left, so it was refused nothing
	}
	if err != nil {
		return nil, err
	}
	if len(req.Messages) > MaxMessages {
		return nil, wire.Errorf(wire.TooLarge, "the request has %d messages, and the limit is %d", len(req.Messages), MaxMessages)
	}
	s.pictures.warnIfOmitted(req)
	return req, nil
}

// serveReply answers a request for a reply. ctx ends when the client leaves.
func (s *Session) serveReply(ctx context.Context, w http.ResponseWriter, req *wire.Request) {
	answer := req.Hold(w)
	defer answer.Close()
	if err := s.check(req); err != nil {
		answer.Fail(s.scheduler.refuse(err))
		return
	}
	choices, err := s.scheduler.admit(ctx, req)
	if err != nil {
		answer.Fail(s.scheduler.refuse(err))
		return
	}
	how := notSent
	defer func() { s.scheduler.stopWaiting(choices, how) }()
	how = s.deliver(ctx, w, answer, choices)
}

// deliver waits for the replies of a request's turns, and sends them or a refusal.
func (s *Session) deliver(ctx context.Context, w http.ResponseWriter, answer *wire.Answer, choices []*turn) delivery {
	answer.Expect(choices[0].id, choices[0].expectedTokens)
	var replies []wire.Reply
	for _, t := range choices {
		select {
		case <-t.done:
		case <-ctx.Done():
			return clientLeft
		}
		if t.err != nil {
			answer.Fail(s.scheduler.refuse(t.err))
			return notSent
		}
		select {
		case <-t.released:
		case <-ctx.Done():
			return clientLeft
		}
		replies = append(replies, t.replyWithEcho())
	}
	// Finish waits for this handler, so a client that does not read gets only one more second then.
	stop := expireAfter(s.life.ctx, time.Second, http.NewResponseController(w).SetWriteDeadline)
	defer stop()
	// A write to a client that has left can succeed, and the reply would be trained although nobody got it.
	if ctx.Err() != nil {
		return clientLeft
	}
	if answer.Send(replies[0], replies[1:]...) != nil {
		return notSent
	}
	return sent
}

// check returns an error if a request for a reply cannot be served, and otherwise prepares it.
func (s *Session) check(req *wire.Request) error {
	if err := cmp.Or(s.model.checkPlain(req), s.model.checkLogprobs(req)); err != nil {
		return err
	}
	s.counts.markIgnored(req.Ignored)
	return s.prepare(req)
}

// prepare gives a request its whole history, and checks that the policy can render its pictures.
func (s *Session) prepare(req *wire.Request) error {
	if err := s.scheduler.completeHistory(req); err != nil {
		return err
	}
	return s.pictures.measureAll(req)
}

// expireAfter lets a deadline of a connection expire some time after ctx has ended. That frees a
// handler which is blocked in a read or a write. After stop has returned, setDeadline is not called.
func expireAfter(ctx context.Context, delay time.Duration, setDeadline func(time.Time) error) (stop func()) {
	stopped := make(chan struct{})
	returned := make(chan struct{})
	preventStart := context.AfterFunc(ctx, func() {
		defer close(returned)
		select {
		case <-time.After(delay):
			_ = setDeadline(time.Now()) // a closed connection needs none
		case <-stopped:
		}
	})
	return func() {
		close(stopped)
		if !preventStart() {
			<-returned
		}
	}
}

// readInTime reads the body of a request, within the limits of time and of bytes, or until ctx ends.
func readInTime(ctx context.Context, w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	setDeadline := http.NewResponseController(w).SetReadDeadline
	deadline := time.Now().Add(readTimeout)
	_ = setDeadline(deadline) // not every writer has deadlines
	stop := expireAfter(ctx, 0, setDeadline)
	body, err := wire.ReadBody(r, limit)
	stop()
	switch {
	case err == nil:
		_ = setDeadline(time.Time{}) // the answer may take longer than the timeout
	case r.Context().Err() != nil && time.Now().Before(deadline):
		// A program that exits while it sends a request was refused nothing.
		err = context.Canceled
	}
	return body, err
}

// serveTokenCount answers a request for a count of tokens with the length of its prompt.
func (s *Session) serveTokenCount(ctx context.Context, w http.ResponseWriter, req *wire.Request) {
	if err := s.prepare(req); err != nil {
		req.API.WriteError(w, s.scheduler.refuse(err))
		return
	}
	tokens, err := s.scheduler.countTokens(ctx, req)
	if isPolicyFailure(err) {
		s.life.fail(err)
	}
	if err != nil {
		req.API.WriteError(w, s.scheduler.refuse(err))
		return
	}
	wire.WriteCount(w, tokens)
}
