package queue

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"focus/rollout"
)

const (
	tickets, parcels = "tickets", "parcels"
	consumer         = "workers"
	// pullTimeout is how long one request for a ticket stays at the server, also if its sender freezes.
	pullTimeout = 3 * time.Second
	// alreadyThere is the answer of JetStream to a second message on a subject that takes one.
	alreadyThere jetstream.ErrorCode = 10077
)

// Offer adds a ticket, unless the queue has one of this key.
func (q *Queue) Offer(ctx context.Context, key string) error {
	_, err := q.js.Publish(ctx, q.subject(tickets, rollout.DeriveID(key)), []byte(key))
	if codeOf(err) == alreadyThere {
		return nil
	}
	return err
}

// Taker takes tickets one by one, so that none waits at a worker without a free slot. One goroutine uses it.
type Taker struct {
	Queue *Queue
	from  jetstream.Consumer
}

// Take waits for a ticket.
func (t *Taker) Take(ctx context.Context) (_ Ticket, err error) {
	if t.from == nil {
		t.from, err = t.Queue.js.Consumer(ctx, t.Queue.stream(tickets), consumer)
		if err != nil {
			return Ticket{}, err
		}
	}
	for ctx.Err() == nil {
		pull, cancel := context.WithTimeout(ctx, pullTimeout)
		m, err := t.from.Next(jetstream.FetchContext(pull))
		cancel()
		if !errors.Is(err, nats.ErrTimeout) && !errors.Is(err, context.DeadlineExceeded) {
			return Ticket{m}, err
		}
	}
	return Ticket{}, ctx.Err()
}

// Ticket is a lease. Its methods have no errors: if their message is lost, the lease runs out.
type Ticket struct{ msg jetstream.Msg }

// Key returns the key of [Queue.Offer].
func (t Ticket) Key() string { return string(t.msg.Data()) }

// Extend begins the lease anew.
func (t Ticket) Extend() { _ = t.msg.InProgress() }

// Finish removes the ticket from the queue.
func (t Ticket) Finish() { _ = t.msg.Ack() }

// Return lets the queue give the ticket out again after about this time. The time varies, because takers
// are served in turn: tickets that come back in turn would meet the same takers for ever.
func (t Ticket) Return(after time.Duration) { _ = t.msg.NakWithDelay(after/2 + rand.N(after+1)) }
