package direct

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"sync"
)

// maxHeader is the most bytes of a reply before its body.
const maxHeader = 1 << 20

var messages = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// exchange is one request on a connection. It is also the body of the response.
type exchange struct {
	ctx       context.Context
	transport *Transport
	conn      *conn // nil after Close
	// detach reports whether it came before the end of ctx, which closes conn.
	detach func() bool
	body   io.Reader
	// keepAlive says that conn can take another request once the body is read to its end.
	keepAlive, ended bool
}

func (e *exchange) run(req *http.Request) (*http.Response, error) {
	message := messages.Get().(*bytes.Buffer)
	message.Reset()
	if err := req.Write(message); err != nil {
		return nil, err
	}
	_, writeErr := e.conn.stream.Write(message.Bytes())
	messages.Put(message)
	// A server may refuse a long request and hang up before its end. The reply then says why.
	resp, err := e.conn.response(req)
	if err != nil {
		return nil, cmp.Or(writeErr, err)
	}
	// After an exception uvicorn answers 500, prints the traceback, and then hangs up without notice.
	e.keepAlive = writeErr == nil && !req.Close && !resp.Close && resp.StatusCode != http.StatusInternalServerError
	e.ended = resp.Body == http.NoBody
	e.body, resp.Body = resp.Body, e
	return resp, nil
}

// response reads up to the body of the final response.
func (c *conn) response(req *http.Request) (*http.Response, error) {
	c.limit = io.LimitedReader{R: c.stream, N: maxHeader}
	if _, err := c.in.Peek(1); err != nil {
		return nil, err
	}
	for {
		resp, err := http.ReadResponse(c.in, req)
		switch {
		case c.limit.N == 0:
			return nil, fmt.Errorf("the header of the reply has more than %d bytes", maxHeader)
		case err != nil:
			return nil, err
		case resp.StatusCode >= http.StatusOK:
			c.limit.N = math.MaxInt64
			return resp, nil
		}
	}
}

func (e *exchange) Read(p []byte) (int, error) {
	if e.conn == nil {
		return 0, http.ErrBodyReadAfterClose
	}
	n, err := e.body.Read(p)
	if err == io.EOF {
		e.ended = true
	} else if err != nil {
		e.keepAlive = false
		err = cmp.Or(context.Cause(e.ctx), err)
	}
	return n, err
}

func (e *exchange) Close() error {
	switch c := e.conn; {
	case c == nil:
	case e.detach() && e.keepAlive && e.ended && c.in.Buffered() == 0:
		e.transport.keep(c)
	default:
		c.close()
	}
	e.conn = nil
	return nil
}
