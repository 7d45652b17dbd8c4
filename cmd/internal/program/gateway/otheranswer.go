package gateway

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/client/chatapi"
)

// These are the pauses between two keep-alives while a program waits for another model. The first keep-alive fixes the
// status as 200, so it comes only just before the 5 seconds after which httpx gives up. In an outage the wait is likely
// to be long, so keep-alives begin at once.
const (
	usualKeepAlive  = 4 * time.Second
	outageKeepAlive = 250 * time.Millisecond
)

// maxKeptAnswer is the most bytes of an answer that stays in memory for a retry after it was delivered. An agent that
// asks for 100 embeddings in each of 500 turns would otherwise hold more than a gigabyte.
const maxKeptAnswer = 64 << 10

// heldAnswer is the HTTP response to a request for another model, which is held open until that model answers.
type heldAnswer struct {
	w   http.ResponseWriter
	api wire.API
	// stream says that the program expects events. opened says that status 200 was sent.
	stream, opened bool
}

// deliver waits for the answer of a call, and writes it. ctx ends when the client leaves.
func (o *otherCalls) deliver(ctx context.Context, h *heldAnswer, call *otherCall) {
	delivered := false
	defer func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		call.waiters--
		call.delivered = call.delivered || delivered
		// At a limit focus ends a command, and with it the requests that were open then.
		if !delivered && (!o.life.isOver() || call.afterLimit) {
			call.givenUp = true
		}
		// A rollout with a workspace needs all answers for its branches.
		if call.delivered && call.waiters == 0 && !o.keepsAll && len(call.Answer.Body) > maxKeptAnswer {
			call.Answer = chatapi.RawAnswer{}
			call.forgotten = true
		}
	}()
	// Finish waits for this handler, so a client that does not read gets only one more second then.
	stop := expireAfter(o.gate.ctx, time.Second, http.NewResponseController(h.w).SetWriteDeadline)
	defer stop()
	if !h.await(ctx, o.gate.ctx, call) || call.answeredAt == 0 {
		h.fail(o.life.endError())
		return
	}
	// A write to a client that has left can succeed.
	delivered = ctx.Err() == nil && h.send(call.Answer) == nil
}

// await keeps the connection alive until the call has ended. It returns false if the client or the session ends first.
func (h *heldAnswer) await(client, session context.Context, call *otherCall) bool {
	ticker := time.NewTicker(outageKeepAlive)
	defer ticker.Stop()
	lastWrite := time.Now()
	for {
		select {
		case <-call.done:
			return true
		case <-client.Done():
			return false
		case <-session.Done():
			return false
		case <-ticker.C:
		}
		if call.inOutage.Load() || time.Since(lastWrite) >= usualKeepAlive {
			lastWrite = time.Now()
			if h.keepAlive() != nil {
				return false
			}
		}
	}
}

// keepAlive writes bytes that a client ignores: a comment in a stream, and a blank before JSON.
func (h *heldAnswer) keepAlive() error {
	filler := " "
	if h.stream {
		filler = ":\n"
	}
	h.open(http.StatusOK)
	return h.write([]byte(filler))
}

// send writes the answer of the other model. It fails if a keep-alive has already sent a header that does not fit the
// answer.
func (h *heldAnswer) send(answer chatapi.RawAnswer) error {
	if h.opened && (answer.Status != http.StatusOK || answer.Stream != h.stream) {
		// A retry of the client gets the answer at once, with its status.
		h.cut()
		return errors.New("it is too late for the header of the answer")
	}
	if !h.opened {
		h.stream = answer.Stream
		h.w.Header().Set("Content-Length", strconv.Itoa(len(answer.Body)))
	}
	h.open(answer.Status)
	return h.write(answer.Body)
}

// fail writes an error, or breaks the connection if a keep-alive has already sent the status 200.
func (h *heldAnswer) fail(err error) {
	if h.opened {
		h.cut()
		return
	}
	h.api.WriteError(h.w, err)
}

// open sends the header. Only its first call has an effect.
func (h *heldAnswer) open(status int) {
	if h.opened {
		return
	}
	h.opened = true
	contentType := "application/json"
	if h.stream {
		contentType = "text/event-stream"
	}
	h.w.Header().Set("Content-Type", contentType)
	h.w.WriteHeader(status)
}

func (h *heldAnswer) write(text []byte) error {
	if _, err := h.w.Write(text); err != nil {
		return err
	}
	return http.NewResponseController(h.w).Flush()
}

// cut breaks the connection. It keeps the HTTP server from writing the end of the body, so the server closes the
// connection.
func (h *heldAnswer) cut() {
	_ = http.NewResponseController(h.w).SetWriteDeadline(time.Unix(1, 0)) // at worst the client sees a body without an answer
}
