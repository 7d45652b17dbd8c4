package rewind

import (
	"context"
	"errors"
	"fmt"

	"focus/internal/client/chatapi"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// errOwnFault marks a request that fails while the judge answers another one like it.
var errOwnFault = errors.New("it answers other rollouts")

// askOrWait returns the reply to a request. After the start, a 400, 404 or 500 can be about this request, as with
// a content filter, or about all, as when the model was unloaded. A request that has worked before tells which.
func (j *Judge) askOrWait(ctx context.Context, r chatapi.Request) (reply chatapi.Reply, err error) {
	err = blame.Await(ctx, func() error {
		reply, err = j.client.Ask(ctx, r)
		if !mayBeOwnFault(ctx, reply, err) {
			return err
		}
		answered := j.answered.Load()
		if _, err := j.client.Ask(ctx, j.control(answered)); err != nil {
			return asGone(err)
		}
		// The judge may have come back only a moment ago.
		reply, err = j.client.Ask(ctx, r)
		if answered != nil && mayBeOwnFault(ctx, reply, err) {
			return fmt.Errorf("%w (%w)", err, errOwnFault)
		}
		return err
	})
	if err == nil {
		j.answered.Store(&r)
	}
	return reply, err
}

// control returns a request to the judge that has worked before, with a short reply. Until one has been answered, it
// returns a request that only says "Say OK."
func (j *Judge) control(answered *chatapi.Request) chatapi.Request {
	r := chatapi.Request{Messages: []rollout.Message{rollout.User("Say OK.")}, Sampling: j.sampling(0)}
	if answered != nil {
		r = *answered
	}
	r.Sampling.MaxTokens = 16
	return r
}

func mayBeOwnFault(ctx context.Context, reply chatapi.Reply, err error) bool {
	v := blame.Of(err)
	return (v == blame.Refused || v == blame.Infrastructure) && ctx.Err() == nil && !chatapi.Overflows(reply, err)
}

// asGone marks the error of a request that any working judge answers. A rejected key stays a fault of the job.
func asGone(err error) error {
	if blame.Of(err) == blame.Job {
		return err
	}
	return blame.Mark(blame.Gone, err)
}
