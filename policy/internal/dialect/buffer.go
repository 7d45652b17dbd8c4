package dialect

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
)

// maxBody is the most bytes of a reply. A million ids with logprobs fit.
const maxBody = 256 << 20

// buffers are reused for the bodies of requests and replies.
var buffers = sync.Pool{New: func() any { return new(buffer).traced() }}

// buffer is the body of a request or reply. The transport can still read a
// request's body after RoundTrip has returned, so the buffer counts the writes
// that began and ended, and is reused only when they are equal.
//
// A custom body type with a Close method would be simpler. But net/http then
// sends the header in a separate write, which costs a third of a call with a
// short prompt.
type buffer struct {
	b            []byte
	began, ended atomic.Int32
	trace        httptrace.ClientTrace
}

func (b *buffer) traced() *buffer {
	b.trace.GotConn = func(httptrace.GotConnInfo) { b.began.Add(1) }
	b.trace.WroteRequest = func(httptrace.WroteRequestInfo) { b.ended.Add(1) }
	return b
}

func newBuffer() *buffer {
	b := buffers.Get().(*buffer)
	b.b = b.b[:0]
	b.began.Store(0)
	b.ended.Store(0)
	return b
}

// release makes the buffer available again, unless the transport may still read
// it.
func (b *buffer) release() {
	if b.began.Load() == b.ended.Load() {
		buffers.Put(b)
	}
}

func (b *buffer) reader() io.ReadCloser { return io.NopCloser(bytes.NewReader(b.b)) }

// fill reads a whole reply.
func (b *buffer) fill(resp *http.Response) error {
	switch n := resp.ContentLength; {
	case n > maxBody:
		return fmt.Errorf("the reply has %d bytes, the limit is %d", n, maxBody)
	case n >= 0:
		if int64(cap(b.b)) < n {
			b.b = make([]byte, n+n/8)
		}
		b.b = b.b[:n]
		_, err := io.ReadFull(resp.Body, b.b)
		return err
	}
	w := bytes.NewBuffer(b.b[:0])
	n, err := w.ReadFrom(io.LimitReader(resp.Body, maxBody+1))
	b.b = w.Bytes()
	if err == nil && n > maxBody {
		err = fmt.Errorf("the reply has more than %d bytes", maxBody)
	}
	return err
}
