package gateway

import (
	"context"
	"fmt"
	"net/http"
	"runtime/debug"
	"time"

	"focus/cmd/internal/run/gateway/wire"
)

// retryGracePeriod is how long a generation goes on without a client, so that a retry can join it.
const retryGracePeriod = 30 * time.Second

// handle answers a request for a reply or for a count of tokens.
func (s *Session) handle(w http.ResponseWriter, r *http.Request, route wire.Route) {
	if !s.enter(route) {
		route.API.WriteError(w, errSessionOver)
		return
	}
	defer s.busy.Done()
	defer s.recoverPanic()
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-s.ctx.Done():
		route.API.WriteError(w, errSessionOver)
		return
	}
	req, err := s.read(w, r, route)
	if err != nil {
		route.API.WriteError(w, s.refuse(err))
		return
	}
	if route.Kind == wire.CountTokens {
		s.serveTokenCount(w, req)
		return
	}
	s.noteModelName(req.Model)
	s.serveReply(r.Context(), w, req)
}

// read returns the request in a body.
func (s *Session) read(w http.ResponseWriter, r *http.Request, route wire.Route) (*wire.Request, error) {
	body, err := readInTime(s.ctx, w, r, s.model.maxBody())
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
	s.warnOfOmittedPictures(req)
	return req, nil
}

// serveReply answers a request with the replies of its turns. ctx ends when the client leaves.
func (s *Session) serveReply(ctx context.Context, w http.ResponseWriter, req *wire.Request) {
	answer := req.Hold(w)
	defer answer.Close()
	choices, err := s.admit(ctx, req)
	if err != nil {
		answer.Fail(s.refuse(err))
		return
	}
	delivered := false
	defer func() { s.stopWaiting(choices, delivered) }()
	answer.Expect(choices[0].id, choices[0].prompt.Tokens.Len())
	var replies []wire.Reply
	for _, t := range choices {
		select {
		case <-t.done:
		case <-ctx.Done():
			return
		}
		if t.err != nil {
			answer.Fail(s.refuse(t.err))
			return
		}
		replies = append(replies, t.replyWithEcho())
	}
	// Finish waits for this handler, so a client that does not read gets only one more second then.
	stop := expireAfter(s.ctx, time.Second, http.NewResponseController(w).SetWriteDeadline)
	defer stop()
	// A write to a client that has left can succeed, and the reply would be trained although nobody got it.
	if ctx.Err() != nil {
		return
	}
	delivered = answer.Send(replies[0], replies[1:]...) == nil
}

// enter reports whether the session still takes requests. If so, the caller must call s.busy.Done.
func (s *Session) enter(route wire.Route) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.busy.Add(1)
	if route.Kind == wire.Generate {
		s.requests++
	}
	return true
}

// recoverPanic turns a panic into a failure of the session. The program must not be scored for it.
func (s *Session) recoverPanic() {
	if r := recover(); r != nil {
		s.failUnlocked(fmt.Errorf("gateway: panic: %v\n%s", r, debug.Stack()))
	}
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

// serveTokenCount answers with the length of the prompt, rendered as a new conversation.
func (s *Session) serveTokenCount(w http.ResponseWriter, req *wire.Request) {
	if err := s.prepareRequest(req); err != nil {
		req.API.WriteError(w, s.refuse(err))
		return
	}
	if err := s.measurePictures(req); err != nil {
		req.API.WriteError(w, s.refuse(err))
		return
	}
	tokens, err := s.model.countTokens(req)
	if isPolicyFailure(err) {
		s.failUnlocked(err)
	}
	if err != nil {
		req.API.WriteError(w, s.refuse(err))
		return
	}
	wire.WriteCount(w, tokens)
}

// stopWaiting records that a request has ended, with or without the replies of its turns.
func (s *Session) stopWaiting(choices []*turn, delivered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range choices {
		t.delivered = t.delivered || delivered
		t.waiters--
		// A client whose timeout has passed usually asks again at once, and then needs no second generation.
		if t.waiters == 0 && t.repliedAt == 0 {
			t.graceTimer = time.AfterFunc(retryGracePeriod, t.cancel)
		}
	}
}
