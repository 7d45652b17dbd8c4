package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"focus/internal/client/service"
)

const (
	// connections is how many idle connections to a server are kept. Go's default of 2 would
	// open a new one for almost every request of many rollouts.
	connections = 256
	// maxBody is the most bytes of one answer.
	maxBody = 64 << 20
)

// NewClient returns a client for the HTTP server at an address. Its requests have no time limit of
// their own. They name the run, and have the server's key if there is one.
func NewClient(address string, c Config) (*http.Client, error) {
	t := service.Transport(connections)
	t.Proxy, t.ForceAttemptHTTP2 = http.ProxyFromEnvironment, true
	key := os.Getenv(c.APIKeyEnv)
	if key == "" && c.APIKeyEnv != "" {
		return nil, fmt.Errorf("api_key_env: the environment variable %s is not set", c.APIKeyEnv)
	}
	u, err := url.Parse(address)
	if err != nil {
		return nil, fmt.Errorf("url: %w", err)
	}
	return &http.Client{Transport: named{t, c.Client(), u.Host, key}}, nil
}

// Client returns the name of this client, with the run.
func (c Config) Client() string {
	if c.Run == "" {
		return "focus"
	}
	return "focus (run " + c.Run + ")"
}

// named sends the name of the client, and a key as a bearer token. Another host that the server
// redirects to does not get the key.
type named struct {
	*http.Transport
	client, host, key string
}

func (n named) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("User-Agent", n.client)
	if n.key != "" && r.URL.Host == n.host {
		r.Header.Set("Authorization", "Bearer "+n.key)
	}
	return n.Transport.RoundTrip(r)
}

// StatusError is an answer with a status other than 2xx.
type StatusError struct {
	Path   string
	Status int
	Body   string
}

func (e *StatusError) Error() string {
	advice := ""
	if e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden {
		advice = " (set api_key_env to the environment variable that has the server's key)"
	}
	return fmt.Sprintf("%s answered %d %s%s: %s", e.Path, e.Status, http.StatusText(e.Status), advice, e.Body[:min(len(e.Body), 500)])
}

// GetJSON reads the answer to a GET request into v.
func GetJSON(ctx context.Context, c *http.Client, server, path string, v any) error {
	body, err := Do(ctx, c, http.MethodGet, server, path, nil)
	return decode(server, path, body, v, err)
}

// PostJSON sends a value and reads the answer into v.
func PostJSON(ctx context.Context, c *http.Client, server, path string, sent, v any) error {
	b, err := json.Marshal(sent)
	if err != nil {
		return fmt.Errorf("write a request for %s: %w", path, err)
	}
	body, err := Do(ctx, c, http.MethodPost, server, path, b)
	return decode(server, path, body, v, err)
}

func decode(server, path string, body []byte, v any, err error) error {
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, v); err != nil {
		return &Error{Why: Broken, Server: server, Err: fmt.Errorf("read the answer of %s: %w", path, err)}
	}
	return nil
}

// Do sends a request and returns the body of the answer. Every error is an [Error]. It wraps a
// [StatusError] if the server answered with an error: it is then worth another try only if
// the server says that the fault is its own.
func Do(ctx context.Context, c *http.Client, method, server, path string, body []byte) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(server, "/")+path, bytes.NewReader(body))
	if err != nil {
		return nil, &Error{Why: Refused, Server: server, Err: err}
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := c.Do(r)
	if err != nil {
		return nil, &Error{Why: Unreachable, Server: server, Err: err}
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(io.LimitReader(service.WholeBody(ctx, answer.Body), maxBody))
	if err != nil {
		return nil, &Error{Why: Lost, Server: server, Err: fmt.Errorf("read the answer of %s: %w", path, err)}
	}
	if answer.StatusCode/100 == 2 {
		return b, nil
	}
	return nil, &Error{Why: CauseOf(answer.StatusCode), Server: server, Err: &StatusError{path, answer.StatusCode, string(b)}}
}

// Ping returns an error if a server does not answer a GET request. An answer with an error is an
// answer too.
func Ping(ctx context.Context, c *http.Client, server, path string) error {
	_, err := Do(ctx, c, http.MethodGet, server, path, nil)
	if e, ok := errors.AsType[*StatusError](err); ok && CauseOf(e.Status) != Unreachable {
		return nil
	}
	return err
}

// CauseOf returns what an answer with a status other than 2xx means. A proxy answers with 502 to
// 504 while the server behind it is not there.
func CauseOf(status int) Cause {
	switch {
	case status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout:
		return Unreachable
	case status >= 500 || status == http.StatusTooManyRequests:
		return Broken
	}
	return Refused
}
