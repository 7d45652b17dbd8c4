package chatapi

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/client/service"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
)

// MaxRawAnswer is the most bytes of an answer that is passed on. The 2,048 embeddings that OpenAI allows in one
// request take up to about half of it.
const MaxRawAnswer = 256 << 20

// RawRequest is a POST request that another program has written.
type RawRequest struct {
	// Route is added to the address of the client, such as /embeddings.
	Route string
	Body  []byte
	// Header is the HTTP header of the agent program's request. Only what selects a version of the API is passed on.
	Header http.Header
	// Anthropic says that the server takes the key for Messages in the header X-Api-Key.
	Anthropic bool
	// OnOutage is called after each attempt that has met an outage.
	OnOutage func()
}

// RawAnswer is a whole answer, without the key. The log of a run stores it under these field names.
type RawAnswer struct {
	Status int
	// Stream says that Body has server-sent events, and not JSON.
	Stream bool `json:",omitempty"`
	Body   []byte
}

// Over lets the client use a transport, for tests without a network.
func (c *Client) Over(transport http.RoundTripper) { c.http.Transport = transport }

// Forward sends a request as it is, and returns the whole answer. That is a success, or the server's word that the
// request is too long. It waits for each outage, also for status 500 and for an answer that breaks off.
func (c *Client) Forward(ctx context.Context, r RawRequest) (answer RawAnswer, err error) {
	const bytesPerToken = 4
	err = c.call(ctx, len(r.Body)/bytesPerToken+replyLimit(r.Body), func() (err error) {
		answer, err = c.forwardOnce(ctx, r)
		if blame.Of(err) == blame.Gone {
			r.OnOutage()
		}
		return err
	})
	return answer, err
}

// replyLimit returns the most tokens that a request allows its reply, or 0.
func replyLimit(body []byte) int {
	limits := gjson.GetManyBytes(body, "max_tokens", "max_completion_tokens", "max_output_tokens")
	return int(min(max(0, limits[0].Int(), limits[1].Int(), limits[2].Int()), 1<<24))
}

func (c *Client) forwardOnce(ctx context.Context, r RawRequest) (RawAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	x := c.sendRaw(ctx, r)
	if len(x.Text) > MaxRawAnswer {
		return RawAnswer{}, blame.Mark(blame.Refused, &Error{Message: fmt.Sprintf("the answer is longer than the limit of %d MiB", MaxRawAnswer>>20)})
	}
	answer := RawAnswer{Status: x.Status, Stream: x.isStream()}
	password, _ := c.url.User.Password()
	failed := x.failedPart()
	if failed == nil {
		// This leaves a placeholder such as "test" alone, which a reply can have as a word.
		keys := secret.Of(secret.With(context.Background(), c.key, password))
		answer.Body = []byte(keys.Hide(string(x.Text)))
		return answer, nil
	}
	if err := failed.blameRaw(r.Body); err != nil {
		return RawAnswer{}, err
	}
	answer.Body = service.Hiding(cmp.Or(c.key, password))(x.Text)
	return answer, nil
}

// versionHeaders select a version of an API. No other header of a program is passed on, because some choose the
// account that pays, or the host behind a proxy.
var versionHeaders = []string{"Anthropic-Version", "Anthropic-Beta", "Openai-Beta"}

func (c *Client) sendRaw(ctx context.Context, raw RawRequest) *exchange {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.Name+raw.Route, bytes.NewReader(raw.Body))
	if err != nil {
		return &exchange{client: c, err: service.WithoutURL(err)}
	}
	r.URL.User, r.URL.RawQuery = c.url.User, c.url.RawQuery
	r.Header.Set("Content-Type", "application/json")
	for _, name := range versionHeaders {
		for _, value := range raw.Header.Values(name) {
			r.Header.Add(name, value)
		}
	}
	keyHeader, key := "Authorization", "Bearer "+c.key
	if raw.Anthropic && strings.HasPrefix(raw.Route, "/messages") {
		keyHeader, key = "X-Api-Key", c.key
		r.Header.Set("Anthropic-Version", cmp.Or(r.Header.Get("Anthropic-Version"), "2023-06-01"))
	}
	if c.key != "" {
		r.Header.Set(keyHeader, key)
	}
	response, err := c.http.Do(r)
	if err != nil {
		return &exchange{client: c, err: service.WithoutURL(err)}
	}
	text, err := io.ReadAll(io.LimitReader(service.WholeBody(ctx, response.Body), MaxRawAnswer+1))
	_ = response.Body.Close() // the read has reported what matters
	if err != nil {
		return &exchange{client: c, err: err}
	}
	return &exchange{client: c, Status: response.StatusCode, Header: response.Header, Text: text}
}
