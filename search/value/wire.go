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
func (c *Client) post(ctx context.Context, states []state) ([]answer, *missingError) {
	a, err := c.service.Post(ctx, map[string]any{"states": states})
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, bad(causeTimeout, "no answer within %s", c.cfg.Timeout)
	case err != nil && c.ctx.Err() != nil:
		return nil, bad(causeClosed, "the client is closed")
	case err != nil:
		return nil, bad(causeUnreachable, "%v", err)
	case a.Status != http.StatusOK:
		return nil, bad(causeStatus, "status %d: %s", a.Status, service.Excerpt(a.Text))
	}
	return decode(a.Text, len(states))
}

// decode parses an answer for n states.
func decode(text []byte, n int) ([]answer, *missingError) {
	var reply struct {
		Values []json.RawMessage `json:"values"`
	}
	if err := service.Decode(text, &reply); err != nil {
		return nil, bad(causeBadReply, "%v", err)
	}
	if reply.Values == nil {
		return nil, bad(causeBadReply, "no list of values: %s", service.Excerpt(text))
	}
	if len(reply.Values) != n {
		return nil, bad(causeLength, "%d values for %d states", len(reply.Values), n)
	}
	out := make([]answer, n)
	for i, raw := range reply.Values {
		v, err := service.Number(raw)
		switch {
		case string(raw) == "null":
			out[i].err = bad(causeNull, "the server has no value")
		case errors.Is(err, service.ErrNotFinite):
			out[i].err = bad(causeNotFinite, "%v", err)
		case err != nil:
			out[i].err = bad(causeBadReply, "%v", err)
		default:
			out[i].value = &v
		}
	}
	return out, nil
}
