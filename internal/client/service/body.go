package service

import (
	"context"
	"io"
)

// WholeBody reads the body of an answer, and fails at its end if the context of the request has ended.
//
// To cancel a request over TLS, net/http first tells the server, and then closes the socket. In between, a server
// can stop its work and end its answer in good form. net/http then reports a part of the body as all of it.
func WholeBody(ctx context.Context, body io.Reader) io.Reader { return wholeBody{ctx, body} }

type wholeBody struct {
	ctx  context.Context
	body io.Reader
}

func (w wholeBody) Read(into []byte) (int, error) {
	n, err := w.body.Read(into)
	if err == io.EOF && w.ctx.Err() != nil {
		return n, context.Cause(w.ctx)
	}
	return n, err
}
