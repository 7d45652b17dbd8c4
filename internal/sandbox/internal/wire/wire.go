// Package wire carries calls between focus and the processes of its sandboxes, over one stream for each.
//
// A frame is two lengths of four bytes, a JSON header and raw data. Calls run at the same time, and
// their answers come in any order. The caller trusts no length, because the other end may have been
// taken over by the model.
package wire

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
)

// MaxData is the most bytes of a header, and of the data of a frame.
const MaxData = 64 << 20

// ErrClosed says that the other end has gone.
var ErrClosed = errors.New("the connection is closed")

// Error is what the other end has answered in place of a result.
type Error struct {
	// Kind is set if a caller decides by it.
	Kind string `json:",omitempty"`
	Text string
}

func (e *Error) Error() string { return e.Text }

// Is makes two errors of one kind equal.
func (e *Error) Is(target error) bool {
	other, ok := target.(*Error)
	return ok && e.Kind != "" && e.Kind == other.Kind
}

type frame struct {
	ID    uint64
	Op    string          `json:",omitempty"`
	Body  json.RawMessage `json:",omitempty"`
	Error *Error          `json:",omitempty"`
	data  []byte
}

type writer struct {
	mu sync.Mutex
	to io.Writer
}

func (w *writer) write(f frame) error {
	header, err := json.Marshal(f)
	if err != nil {
		return err
	}
	// Small data go with the header in one write. Large ones are not copied.
	small, large := f.data, []byte(nil)
	if len(f.data) > 16<<10 {
		small, large = nil, f.data
	}
	b := binary.BigEndian.AppendUint32(make([]byte, 0, 8+len(header)+len(small)), uint32(len(header)))
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.data)))
	w.mu.Lock()
	defer w.mu.Unlock()
	_, err = w.to.Write(append(append(b, header...), small...))
	if err == nil && large != nil {
		_, err = w.to.Write(large)
	}
	return err
}

func read(r io.Reader) (f frame, err error) {
	var lengths [8]byte
	if _, err := io.ReadFull(r, lengths[:]); err != nil {
		return f, err
	}
	header := binary.BigEndian.Uint32(lengths[:4])
	data := binary.BigEndian.Uint32(lengths[4:])
	if header > MaxData || data > MaxData {
		return f, fmt.Errorf("%q does not begin a frame", lengths)
	}
	b := make([]byte, header+data)
	if _, err := io.ReadFull(r, b); err != nil {
		return f, err
	}
	f.data = b[header:]
	return f, json.Unmarshal(b[:header], &f)
}

// Handler answers one kind of call.
type Handler func(body json.RawMessage, data []byte) (result any, out []byte, err error)

// Handle makes a handler of a function.
func Handle[Request, Result any](f func(Request, []byte) (Result, []byte, error)) Handler {
	return func(body json.RawMessage, data []byte) (any, []byte, error) {
		var request Request
		if err := json.Unmarshal(body, &request); err != nil {
			return nil, nil, err
		}
		return f(request, data)
	}
}

// Serve answers the calls on the standard input until it ends. It does not wait for handlers, because its process ends then.
//
// A read that blocks, or one on the thread of init, would make each call wait for the hand-over to another thread.
func Serve(handlers map[string]Handler) {
	// If these fail, it is only slower.
	_ = syscall.SetNonblock(0, true)
	_ = syscall.SetNonblock(1, true)
	in := os.NewFile(0, "calls")
	w := &writer{to: os.NewFile(1, "answers")}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			call, err := read(in)
			if err != nil {
				return
			}
			go func() { _ = w.write(answer(call, handlers[call.Op])) }() // the next read sees a broken stream too
		}
	}()
	<-ended
}

func answer(call frame, h Handler) frame {
	if h == nil {
		return frame{ID: call.ID, Error: &Error{Text: fmt.Sprintf("the call %q is not known: both ends need the same build of focus", call.Op)}}
	}
	f := frame{ID: call.ID}
	result, data, err := h(call.Body, call.data)
	if err == nil {
		f.Body, err = json.Marshal(result)
	}
	f.data = data
	if err != nil {
		f.Error = &Error{Text: err.Error()}
		if known, ok := errors.AsType[*Error](err); ok {
			// The kind lets errors.Is work at the other end.
			f.Error.Kind = known.Kind
		}
	}
	return f
}

// Client makes calls. It is safe for concurrent use.
type Client struct {
	writer
	stream io.Closer
	// ended is closed when the stream has ended, for the reason in readErr.
	ended   chan struct{}
	readErr error

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]chan frame
}

// NewClient owns the stream. Closing the stream must end a read.
func NewClient(stream io.ReadWriteCloser) *Client {
	c := &Client{to: stream, stream: stream, ended: make(chan struct{}), waiting: map[uint64]chan frame{}}
	go func() {
		defer close(c.ended)
		for {
			f, err := read(stream)
			if err != nil {
				c.readErr = err
				return
			}
			c.deliver(f)
		}
	}()
	return c
}

func (c *Client) deliver(f frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if to := c.waiting[f.ID]; to != nil {
		to <- f
		delete(c.waiting, f.ID)
	}
}

// Call sends a request with data, decodes the answer into result unless that is nil, and returns its data.
func (c *Client) Call(ctx context.Context, op string, request any, data []byte, result any) ([]byte, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	if max(len(body), len(data)) > MaxData-1024 {
		return nil, fmt.Errorf("%s: more than %d MiB at once", op, MaxData>>20)
	}
	answered := make(chan frame, 1)
	c.mu.Lock()
	c.lastID++
	id := c.lastID
	c.waiting[id] = answered
	c.mu.Unlock()
	if err := c.write(frame{ID: id, Op: op, Body: body, data: data}); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrClosed, err)
	}
	var f frame
	select {
	case f = <-answered:
	case <-ctx.Done():
		c.deliver(frame{ID: id}) // this forgets the call
		return nil, context.Cause(ctx)
	case <-c.ended:
		// The answer may have come just before the end, and then it counts.
		if len(answered) == 0 {
			return nil, fmt.Errorf("%w: %v", ErrClosed, c.readErr)
		}
		f = <-answered
	}
	switch {
	case f.Error != nil:
		return nil, f.Error
	case result == nil:
		return f.data, nil
	}
	return f.data, json.Unmarshal(f.Body, result)
}

// Close ends the stream, and with it all calls.
func (c *Client) Close() {
	_ = c.stream.Close() // nothing is buffered
	<-c.ended
}
