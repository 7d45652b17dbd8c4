package queue

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"

	"focus/cmd/internal/cluster/internal/exact"
)

const errorHeader = "Focus-Error"

// ErrNotServed says that the server is there, but nobody serves the call.
var ErrNotServed = errors.New("no run uses this queue")

// AnswerError is the error of the function that has served a call.
type AnswerError struct{ error }

// Call names a request with its answer. Both must be small; a [Parcel] carries what is not.
type Call[Request, Answer any] string

// Ask sends a request once. After an error it may still have been served.
func (c Call[Request, Answer]) Ask(ctx context.Context, q *Queue, r Request) (a Answer, err error) {
	var body bytes.Buffer
	if err := exact.Write(&body, r); err != nil {
		return a, err
	}
	ctx, cancel := withRequestTimeout(ctx)
	defer cancel()
	m, err := q.conn.RequestWithContext(ctx, q.subject("call", string(c)), body.Bytes())
	switch {
	case errors.Is(err, nats.ErrNoResponders):
		return a, ErrNotServed
	case err != nil && !q.Connected():
		return a, ErrUnreachable
	case err != nil:
		return a, fmt.Errorf("no answer: %w", err)
	case m.Header.Get(errorHeader) != "":
		return a, AnswerError{errors.New(string(m.Data))}
	}
	err = exact.Read(bytes.NewReader(m.Data), &a)
	return a, err
}

// Serve answers the requests, one at a time, until ctx ends.
func (c Call[Request, Answer]) Serve(ctx context.Context, q *Queue, answer func(context.Context, Request) (Answer, error)) error {
	return q.subscribe(ctx, q.subject("call", string(c)), func(m *nats.Msg) {
		var r Request
		var a Answer
		var body bytes.Buffer
		err := exact.Read(bytes.NewReader(m.Data), &r)
		if err == nil {
			a, err = answer(ctx, r)
		}
		if err == nil {
			err = exact.Write(&body, a)
		}
		reply := &nats.Msg{Data: body.Bytes()}
		if err != nil {
			reply = &nats.Msg{Header: nats.Header{errorHeader: {"1"}}, Data: []byte(err.Error())}
		}
		_ = m.RespondMsg(reply) // the caller asks again
	})
}

// Signal names a message without content. Only those who are connected get it.
type Signal string

// Send sends the signal.
func (s Signal) Send(q *Queue) { _ = q.conn.Publish(q.subject("signal", string(s)), nil) }

// Notify calls f for each signal until ctx ends.
func (s Signal) Notify(ctx context.Context, q *Queue, f func()) error {
	return q.subscribe(ctx, q.subject("signal", string(s)), func(*nats.Msg) { f() })
}

func (q *Queue) subscribe(ctx context.Context, subject string, handle nats.MsgHandler) error {
	sub, err := q.conn.Subscribe(subject, handle)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = sub.Unsubscribe() }) // it fails if the connection has ended first
	}
	return err
}
