package chatapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"focus/internal/client/service"
	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
)

// Client asks one model. After [Client.Probe] it is safe for concurrent use.
type Client struct {
	// Name is the address that routes are added to. It has no password and no query.
	Name string
	// Model is the name of the model. Window is its size in tokens, or 0 if the API does not say.
	Model  string
	Window int

	config Config
	url    *url.URL
	key    string
	http   *http.Client
	open   chan struct{} // has one entry for each open request
	pace   pace
	// probe is a request that got a reply, or nil.
	probe *Request
	// reserved is set by Share.
	reserved reservedSlots
	// openEnded is what the client has learned about replies without a chosen limit.
	openEnded openEnded
	// answered counts the replies.
	answered atomic.Int64
	// These say that the API uses max_completion_tokens for max_tokens, and reasoning for reasoning_content.
	completionTokens, shortReasoning atomic.Bool
}

// New returns a client. It sends nothing.
func New(c Config) (*Client, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	key := strings.TrimSpace(os.Getenv(c.APIKeyEnv))
	if key == "" && c.APIKeyEnv != "" {
		return nil, fmt.Errorf("api_key_env: the environment variable %s is not set", c.APIKeyEnv)
	}
	hasTimeout := c.Timeout > 0
	c = c.withDefaults()
	transport := service.Transport(c.Connections)
	transport.Proxy = http.ProxyFromEnvironment
	u, _ := url.Parse(c.URL) // it is valid
	return &Client{
		Name: base(u), url: u,
		Model: c.Model, config: c, key: key, open: make(chan struct{}, c.Connections),
		openEnded: openEnded{hasTimeout: hasTimeout},
		pace:      pace{requests: c.RequestsPerMinute, tokens: c.TokensPerMinute},
		http:      &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
	}, nil
}

// Close closes idle connections.
func (c *Client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

// Ask returns one reply. It keeps the rate limits, retries, and waits for a server that is gone.
func (c *Client) Ask(ctx context.Context, r Request) (reply Reply, err error) {
	if r.Sampling.OpenEnded || r.Sampling.MaxTokens == 0 {
		return c.askOpenEnded(ctx, r)
	}
	err = c.call(ctx, r.PromptTokens+r.Sampling.MaxTokens, func() (err error) {
		reply, err = c.attemptInWindow(ctx, r)
		return c.blameRequest(ctx, err)
	})
	return reply, err
}

// call makes the attempts of one request, which counts with so many tokens against the rate limit.
func (c *Client) call(ctx context.Context, tokens int, attempt func() error) error {
	select {
	case c.open <- struct{}{}:
		defer c.releaseSlot()
	case <-ctx.Done():
		return ctx.Err()
	}
	return blame.Await(ctx, func() error { return c.retry(ctx, tokens, attempt) })
}

func (c *Client) retry(ctx context.Context, tokens int, attempt func() error) error {
	waits := backoff.Doubling{First: 250 * time.Millisecond, Longest: 2 * time.Minute}
	answered := c.answered.Load()
	for failures := 0; c.pace.wait(ctx, tokens) == nil; failures++ {
		err := attempt()
		e, failed := errors.AsType[*Error](err)
		if !failed {
			c.answered.Add(1)
			return nil
		}
		verdict := blame.Of(err)
		if e.Status == http.StatusTooManyRequests && verdict == blame.Gone {
			c.pace.hold(waits.Delay(failures, e.retryAfter))
			if now := c.answered.Load(); now > answered {
				// Others get replies, so this is a queue and no outage. The count of failures begins again.
				answered = now
				failures = -1
			}
		}
		if failures >= max(0, c.config.Retries) || verdict == blame.Refused || verdict == blame.Job {
			return cmp.Or(ctx.Err(), err)
		}
		_ = waits.Wait(ctx, failures, e.retryAfter) // the loop looks at ctx
	}
	return ctx.Err()
}
