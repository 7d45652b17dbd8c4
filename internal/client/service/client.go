package service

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

	"focus/internal/fault/secret"
)

// maxAnswer is the largest accepted answer, in bytes.
const maxAnswer = 16 << 20

// ErrTooLong means that an answer is longer than the limit. Another request would not help.
var ErrTooLong = errors.New("the answer is longer than the limit")

// Client posts to one address. It is safe for concurrent use.
type Client struct {
	url, key string
	hide     func([]byte) []byte
	http     *http.Client
}

// Answer is what a service answered.
type Answer struct {
	Status int
	Header http.Header
	Text   []byte
}

// New returns a client. keyEnv is the environment variable with the key, which is sent as a
// bearer token; it is empty if the service needs none. connections is how many requests are
// open at once.
func New(url, keyEnv string, connections int) (*Client, error) {
	key := ""
	if keyEnv != "" {
		if key = os.Getenv(keyEnv); key == "" {
			return nil, fmt.Errorf("api_key_env: the environment variable %s is not set", keyEnv)
		}
	}
	return Over(url, key, Transport(connections)), nil
}

// Over returns a client that uses a transport, for tests without a network.
func Over(url, key string, rt http.RoundTripper) *Client {
	return &Client{url, key, Hiding(key), &http.Client{Transport: rt, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
}

// Post sends a value as JSON and returns the answer without the key, whatever its status is.
func (c *Client) Post(ctx context.Context, v any) (a Answer, err error) {
	body, err := json.Marshal(v)
	if err != nil {
		return a, fmt.Errorf("write the request for %s: %w", c.url, err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return a, err
	}
	a, err = Send(c.http, req, c.key)
	if a.Text = c.hide(a.Text); errors.Is(err, ErrTooLong) {
		err = fmt.Errorf("%s: %w", c.url, err)
	}
	return a, err
}

// Send sends a request for JSON, with a key unless that is empty. The answer can have the key.
func Send(client *http.Client, req *http.Request, key string) (a Answer, err error) {
	req.Header.Set("Content-Type", "application/json")
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := client.Do(req)
	if err != nil {
		return a, err
	}
	text, err := io.ReadAll(io.LimitReader(WholeBody(req.Context(), resp.Body), maxAnswer+1))
	err = errors.Join(err, resp.Body.Close())
	if err == nil && len(text) > maxAnswer {
		err = fmt.Errorf("%w of %d MiB", ErrTooLong, maxAnswer>>20)
	}
	return Answer{resp.StatusCode, resp.Header, text}, err
}

// WithoutURL removes the address from an error of net/http. It can have a password, or a signature with
// which anyone can read a file.
func WithoutURL(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// CheckURL returns what is wrong with an address. The example stands in the message when the
// address is missing.
func CheckURL(address, example string) error {
	u, err := url.Parse(address)
	switch {
	case address == "":
		return fmt.Errorf("url: missing; give the address that requests are posted to, such as %s", example)
	case !strings.Contains(address, "://"):
		whole := secret.URL("http://" + address)
		return fmt.Errorf("url: %q does not begin with http://, write %q", strings.TrimPrefix(whole, "http://"), whole)
	case err != nil:
		// The error of the parser can quote a part of a password.
		return fmt.Errorf("url: %q is not an address, write http://HOST:PORT/PATH, with %%2F for a / in a password", secret.URL(address))
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return fmt.Errorf("url: %q is not an address, write http://HOST:PORT/PATH", secret.URL(address))
	}
	return nil
}
