package chatapi

import (
	"bytes"
	"context"
	"net/http"

	"focus/internal/client/service"
)

// exchange has the answer to one request, or the error that came in its place.
type exchange struct {
	service.Answer
	err    error
	client *Client
}

func (x *exchange) ok() bool { return x.Status >= http.StatusOK && x.Status < http.StatusBadRequest }

func (c *Client) send(ctx context.Context, method, route string, body []byte) *exchange {
	r, err := http.NewRequestWithContext(ctx, method, c.Name+route, bytes.NewReader(body))
	if err != nil {
		return &exchange{client: c, err: err}
	}
	r.URL.User, r.URL.RawQuery = c.url.User, c.url.RawQuery
	r.Header.Set("Accept", "application/json")
	answer, err := service.Send(c.http, r, c.key)
	if err != nil {
		return &exchange{client: c, err: service.WithoutURL(err)}
	}
	return &exchange{client: c, Answer: answer}
}
