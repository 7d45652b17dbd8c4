package value

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"focus/internal/client/service"
	"focus/rollout"
)

// state is one state of a request.
type state struct {
	TaskID   rollout.TaskID    `json:"task_id"`
	Turns    int               `json:"turns"`
	TokenIDs []rollout.TokenID `json:"token_ids"`
}

// post makes one request. It returns a value for each state, or one error for
// all.
func (c *Client) post(ctx context.Context, states []state) ([]answer, *Error) {
	a, err := c.service.Post(ctx, map[string]any{"states": states})
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, bad(CauseTimeout, "no answer within %s", c.cfg.Timeout)
	case err != nil && c.ctx.Err() != nil:
		return nil, bad(CauseClosed, "the client is closed")
	case err != nil:
		return nil, bad(CauseUnreachable, "%v", err)
	case a.Status != http.StatusOK:
		return nil, bad(CauseStatus, "status %d: %s", a.Status, service.Excerpt(a.Text))
	}
	return decode(a.Text, len(states))
}

// decode parses an answer for n states.
func decode(text []byte, n int) ([]answer, *Error) {
	var reply struct {
		Values []json.RawMessage `json:"values"`
	}
	if err := service.Decode(text, &reply); err != nil {
		return nil, bad(CauseBadReply, "%v", err)
	}
	if reply.Values == nil {
		return nil, bad(CauseBadReply, "no list of values: %s", service.Excerpt(text))
	}
	if len(reply.Values) != n {
		return nil, bad(CauseLength, "%d values for %d states", len(reply.Values), n)
	}
	out := make([]answer, n)
	for i, raw := range reply.Values {
		v, err := service.Number(raw)
		switch {
		case string(raw) == "null":
			out[i].err = bad(CauseNull, "the server has no value")
		case errors.Is(err, service.ErrNotFinite):
			out[i].err = bad(CauseNotFinite, "%v", err)
		case err != nil:
			out[i].err = bad(CauseBadReply, "%v", err)
		default:
			out[i].value = &v
		}
	}
	return out, nil
}
