package wire

import (
	"crypto/rand"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"
)

const (
	// keepAliveInterval is the pause between two keep-alives. It is far below the time after which a client gives up on
	// a silent connection.
	keepAliveInterval = 10 * time.Second
	// writeTimeout is the time limit of one write. It frees a handler from a client that does not read.
	writeTimeout = time.Minute
)

// format writes the reply of one API. The methods for a stream append their events to [Answer.out].
type format interface {
	// body returns the reply as one JSON object.
	body(a *Answer) object
	// open begins a stream.
	open(a *Answer)
	// ping appends an event that only keeps the stream alive.
	ping(a *Answer)
	// finish appends the whole reply, and ends the stream.
	finish(a *Answer)
	// fail ends the stream with an error.
	fail(a *Answer, detail object)
}

var formats = map[API]format{Chat: chatFormat{}, Messages: messagesFormat{}, Responses: responsesFormat{}, Completions: completionsFormat{}}

// Answer holds a request open until its reply is there.
type Answer struct {
	req     *Request
	format  format
	w       http.ResponseWriter
	created int

	mu    sync.Mutex
	timer *time.Timer
	// id is the id that the response carries. It must not change within a stream, because openai 3.69.1 refuses such a
	// stream, in lib/streaming/responses/_responses.py.
	id string
	// reply is the first or only reply. Until [Answer.Send], it has only the length of the prompt.
	reply Reply
	// more has the further replies of a request with several choices.
	more []Reply
	// opened is true once the status is written. closed is true once nothing more may be written.
	opened, closed bool
	// events counts the events of a stream.
	events int
	// out has the bytes for the next flush.
	out []byte
}

// Hold returns the answer to a request, and keeps the connection alive until the reply is there. A stream gets events
// that mean nothing, and any other response gets blanks before its JSON. The caller must call [Answer.Close] before its
// handler returns.
func (r *Request) Hold(w http.ResponseWriter) *Answer {
	a := &Answer{req: r, format: formats[r.API], w: w, created: int(time.Now().Unix())}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.timer = time.AfterFunc(keepAliveInterval, a.tick)
	return a
}

// Expect tells the answer the id of the coming reply and the length of its prompt. A stream needs them for its first
// event, if a keep-alive opens it before the reply is there. Without Expect, such a stream has a random id, which
// previous_response_id cannot name.
func (a *Answer) Expect(id string, promptTokens int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.opened {
		a.id = id
		a.reply.PromptTokens = promptTokens
	}
}

// tick sends one keep-alive.
func (a *Answer) tick() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return
	}
	if a.id == "" {
		a.id = rand.Text() // Claude Code joins messages that have the same id
	}
	a.open()
	if a.req.Stream {
		a.format.ping(a)
	} else {
		a.out = append(a.out, ' ')
	}
	if a.flush() == nil {
		a.timer.Reset(keepAliveInterval)
	}
}

// Send writes the replies, prompt by prompt. Without an error, their last byte was handed to the connection.
func (a *Answer) Send(reply Reply, more ...Reply) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.close() {
		return errors.New("the request has its answer already")
	}
	a.reply = a.req.asSent(reply)
	for _, other := range more {
		a.more = append(a.more, a.req.asSent(other))
	}
	// A stream that has begun must keep its id. Before a whole reply, only blanks were sent.
	if !a.opened || !a.req.Stream {
		a.id = reply.ID
	}
	// The next request may name an item as soon as the program has read it.
	a.req.store.put(a)
	return a.write()
}

// asSent returns a reply with the reasoning, the text and the tool calls that the program gets; see [Request.Sent].
func (r *Request) asSent(reply Reply) Reply {
	sent := r.Sent(reply)
	reply.Reasoning = sent.Reasoning
	reply.Text = sent.Content
	reply.Calls = sent.ToolCalls
	return reply
}

// replies returns the reply of each choice.
func (a *Answer) replies() []Reply { return append([]Reply{a.reply}, a.more...) }

// write sends the reply, whole or as the rest of a stream.
func (a *Answer) write() error {
	if a.req.Stream {
		a.open()
		a.format.finish(a)
		return a.flush()
	}
	a.out = appendJSON(a.out, a.format.body(a))
	if !a.opened {
		a.w.Header().Set("Content-Length", strconv.Itoa(len(a.out)))
	}
	a.open()
	return a.flush()
}

// Fail answers with an error. After a keep-alive it is too late for a status: a stream then ends
// with an error event, and a whole reply is cut off, so that the client asks again.
func (a *Answer) Fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.close() {
		return
	}
	if !a.opened {
		a.req.API.WriteError(a.w, err)
		return
	}
	if a.req.Stream {
		_, detail := a.req.API.describe(err)
		a.format.fail(a, detail)
		_ = a.flush() // a client that left needs no answer
		return
	}
	a.cut()
}

// Close ends the keep-alives. It cuts off an answer that has started and has no end.
func (a *Answer) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	wasPending := a.close()
	if wasPending && a.opened {
		a.cut()
	}
}

// close forbids further writes. It reports whether they were allowed until this call.
func (a *Answer) close() (wasPending bool) {
	wasPending = !a.closed
	a.closed = true
	a.timer.Stop()
	return wasPending
}

// cut breaks the connection. It keeps the HTTP server from writing the end of the body, so the server closes the
// connection.
func (a *Answer) cut() {
	_ = http.NewResponseController(a.w).SetWriteDeadline(time.Unix(1, 0)) // at worst the client sees a body without a reply
}

// open sets the header, and begins a stream. Only its first call has an effect.
func (a *Answer) open() {
	if a.opened {
		return
	}
	a.opened = true
	if !a.req.Stream {
		a.w.Header().Set("Content-Type", "application/json")
		return
	}
	a.w.Header().Set("Content-Type", "text/event-stream")
	a.w.Header().Set("Cache-Control", "no-cache")
	a.format.open(a)
}

func (a *Answer) flush() error {
	control := http.NewResponseController(a.w)
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout)) // not every writer has deadlines
	_, err := a.w.Write(a.out)
	a.out = a.out[:0]
	if err != nil {
		return err
	}
	return control.Flush()
}

// data appends a server-sent event that has only data, and no name.
func (a *Answer) data(o object) {
	a.out = append(a.out, "data: "...)
	a.out = appendJSON(a.out, o)
	a.out = append(a.out, "\n\n"...)
}

// event appends a server-sent event with a name, which is also the field "type" of its data. Without the line "event:",
// Claude Code 2.1.349 repeats each request without a stream.
func (a *Answer) event(name string, pairs ...any) {
	a.out = append(a.out, "event: "+name+"\n"...)
	o := append(object{"type", name}, pairs...)
	if a.req.API == Responses {
		o = append(o, "sequence_number", a.events)
	}
	a.events++
	a.data(o)
}
