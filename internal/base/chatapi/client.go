package chatapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidwall/gjson"

	"focus/internal/base/backoff"
	"focus/internal/base/blame"
	"focus/internal/base/service"
	"focus/rollout"
)

// Client asks one model. After [Client.Probe] it is safe for concurrent use.
type Client struct {
	// Model is the name of the model. Window is its size in tokens, or 0 if the API does not say.
	Model  string
	Window int

	config Config
	key    string
	http   *http.Client
	open   chan struct{} // has one entry for each open request
	pace   pace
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
	c = c.withDefaults()
	transport := service.Transport(c.Connections)
	transport.Proxy = http.ProxyFromEnvironment
	return &Client{
		Model: c.Model, config: c, key: key, open: make(chan struct{}, c.Connections),
		pace: pace{requests: c.RequestsPerMinute, tokens: c.TokensPerMinute},
		http: &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
	}, nil
}

// Close closes idle connections.
func (c *Client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

// Probe finds the model, and asks it for a few tokens: only that shows whether key and name are right.
func (c *Client) Probe(ctx context.Context, sp rollout.SamplingParams) error {
	listing, cancel := context.WithTimeout(ctx, min(c.config.Timeout, 20*time.Second))
	defer cancel()
	x := &exchange{client: c}
	// Not every API lists its models, and not every key may read the list.
	if _, err := x.api().ListModels(listing); err != nil && (x.status == 0 || c.Model == "" && x.status != http.StatusNotFound) {
		return fmt.Errorf("url: %s: %w", c.config.URL, x.failure(err))
	}
	models := gjson.GetBytes(x.body, "data").Array()
	if c.Model == "" && len(models) != 1 {
		return fmt.Errorf("model: missing; %s lists %d models %.200s", c.config.URL, len(models), gjson.GetBytes(x.body, "data.#.id").Raw)
	}
	for _, m := range models {
		if c.Model = cmp.Or(c.Model, m.Get("id").Str); m.Get("id").Str == c.Model {
			c.Window = int(cmp.Or(m.Get("max_model_len").Int(), m.Get("context_length").Int()))
		}
	}
	sp.MaxTokens = 16
	if _, err := c.Ask(ctx, Request{Messages: []rollout.Message{rollout.User("Say OK.")}, Sampling: sp}); err != nil {
		return fmt.Errorf("url: %s: %w", c.config.URL, err)
	}
	return nil
}

// Ask returns one reply. It keeps the rate limits, retries, and waits for a server that is gone.
func (c *Client) Ask(ctx context.Context, r Request) (reply Reply, err error) {
	select {
	case c.open <- struct{}{}:
		defer func() { <-c.open }()
	case <-ctx.Done():
		return reply, ctx.Err()
	}
	err = blame.Await(ctx, func() (err error) {
		reply, err = c.retry(ctx, r)
		return err
	})
	return reply, err
}

func (c *Client) retry(ctx context.Context, r Request) (Reply, error) {
	waits := backoff.Doubling{First: 250 * time.Millisecond, Longest: 2 * time.Minute}
	answered := c.answered.Load()
	for failures := 0; c.pace.wait(ctx, r.PromptTokens+r.Sampling.MaxTokens) == nil; failures++ {
		reply, err := c.attempt(ctx, r)
		e, failed := errors.AsType[*Error](err)
		if !failed {
			c.answered.Add(1)
			return reply, nil
		}
		verdict := blame.Of(err)
		if e.Status == http.StatusTooManyRequests && verdict == blame.Gone {
			c.pace.hold(waits.Delay(failures, e.retryAfter))
			if now := c.answered.Load(); now > answered {
				answered, failures = now, -1 // others get replies, so this is a queue and no outage
			}
		}
		if failures >= max(0, c.config.Retries) || verdict == blame.Refused || verdict == blame.Job {
			return reply, cmp.Or(ctx.Err(), err)
		}
		_ = waits.Wait(ctx, failures, e.retryAfter) // the loop looks at ctx
	}
	return Reply{}, ctx.Err()
}
