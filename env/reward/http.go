package reward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"focus/internal/base/service"
)

// HTTPConfig says where a service is that scores rollouts.
type HTTPConfig struct {
	// URL is the address that rollouts are posted to, such as
	// http://127.0.0.1:9000/score. Required.
	URL string `yaml:"url"`
	// APIKeyEnv is the environment variable that holds the service's key. The key is sent
	// as a bearer token. Default: no key.
	APIKeyEnv string `yaml:"api_key_env"`
	// Timeout is the time limit of one request. Default 1m.
	Timeout time.Duration `yaml:"timeout"`
	// Retries is how often a request is sent again after a broken connection or a status of
	// 429 or of 500 and above. Default 8, so a service can be away for about 45 seconds. A
	// negative number means never.
	Retries int `yaml:"retries"`
	// Compares says that the service compares the rollouts of a task with each other. When a
	// request breaks, focus then does not ask again for each rollout alone. Default false.
	Compares bool `yaml:"compares"`
	// Connections is the maximum number of requests that are open at the same time. Default
	// 64.
	Connections int `yaml:"connections"`
}

// Validate reports all invalid keys at once.
func (c HTTPConfig) Validate() error {
	return errors.Join(service.CheckURL(c.URL, "http://127.0.0.1:9000/score"), notNegative("timeout", c.Timeout), notNegative("connections", c.Connections))
}

func notNegative[N int | time.Duration](key string, n N) error {
	if n < 0 {
		return fmt.Errorf("%s: %v is less than 0", key, n)
	}
	return nil
}

func (c HTTPConfig) withDefaults() HTTPConfig {
	c.Timeout, c.Retries, c.Connections = cmp.Or(c.Timeout, time.Minute), cmp.Or(c.Retries, 8), cmp.Or(c.Connections, 64)
	return c
}

// HTTP returns a reward that a service computes. The package doc has the form of requests and
// answers. It sends one request without samples, to find an address that is wrong.
func HTTP(ctx context.Context, c HTTPConfig) (Reward, error) {
	if err := c.Validate(); err != nil {
		return Reward{}, err
	}
	c = c.withDefaults()
	s, err := service.New(c.URL, c.APIKeyEnv, c.Connections)
	if err != nil {
		return Reward{}, err
	}
	if err := try(ctx, c, s); err != nil {
		s.Close()
		return Reward{}, err
	}
	return over(c, s), nil
}

// try refuses a service that cannot be reached or does not know the address. Any other answer
// is fine: the service may not expect a request without samples.
func try(ctx context.Context, c HTTPConfig, s *service.Client) error {
	ctx, cancel := context.WithTimeout(ctx, min(c.Timeout, 10*time.Second))
	defer cancel()
	a, err := s.Post(ctx, requestOf(nil))
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return nil // it is slow, but it is there
	case err != nil:
		return fmt.Errorf("url: the service does not answer: %w", err)
	case refuses(a.Status):
		return fmt.Errorf("url: %s answers with status %d%s", c.URL, a.Status, hint(a.Status))
	}
	return nil
}

// refuses reports whether a service answers with this status to every request.
func refuses(status int) bool {
	return status/100 == 3 || slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed}, status)
}

// hint says what to do about a status.
func hint(status int) string {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return "; set api_key_env to the environment variable that has the service's key"
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return "; is this the address that takes POST requests?"
	}
	return ""
}

func over(c HTTPConfig, s *service.Client) Reward {
	r := &remote{c, s, make(chan struct{}, c.Connections)}
	return Reward{Name: "http", Score: r.score, Close: func() error { s.Close(); return nil }}
}

// remote is a reward behind a service.
type remote struct {
	cfg     HTTPConfig
	service *service.Client
	open    chan struct{} // has one entry for each open request
}

// Waits between two attempts double from backoff to backoffMax, which also limits what the
// service asks for.
const (
	backoff    = 250 * time.Millisecond
	backoffMax = 15 * time.Second
)

func (r *remote) score(ctx context.Context, samples []Sample) []Score {
	return ask(samples, r.cfg.Compares, func(samples []Sample) ([]Score, *fault) {
		body := requestOf(samples)
		for attempt := 0; ; attempt++ {
			a, f := r.post(ctx, body)
			if f == nil {
				scores, failed := readScores(a.Text, len(samples))
				if failed == nil {
					return scores, nil
				}
				failed.Detail = r.cfg.URL + ": " + failed.Detail
				return nil, &fault{Failure: failed, sample: true}
			}
			if !f.again || attempt >= r.cfg.Retries || f.apart(samples, r.cfg.Compares) {
				return nil, f
			}
			select {
			case <-time.After(wait(attempt, a.Header)):
			case <-ctx.Done():
				return nil, &fault{Failure: f.Failure}
			}
		}
	})
}

// post makes one attempt.
func (r *remote) post(ctx context.Context, body request) (service.Answer, *fault) {
	select {
	case r.open <- struct{}{}:
		defer func() { <-r.open }()
	case <-ctx.Done():
		return service.Answer{}, &fault{Failure: broke(CauseUnreachable, "%s: %v", r.cfg.URL, ctx.Err())}
	}
	limited, cancel := context.WithTimeout(ctx, r.cfg.Timeout)
	defer cancel()
	a, err := r.service.Post(limited, body)
	switch {
	case err != nil && ctx.Err() != nil:
		return a, &fault{Failure: broke(CauseUnreachable, "%v", err)}
	case err != nil && errors.Is(limited.Err(), context.DeadlineExceeded):
		return a, &fault{Failure: broke(CauseTimeLimit, "%s: no answer within %s", r.cfg.URL, r.cfg.Timeout), sample: true}
	case err != nil:
		op, ok := errors.AsType[*net.OpError](err)
		connected := !ok || op.Op != "dial"
		return a, &fault{broke(CauseUnreachable, "%v", err), !errors.Is(err, service.ErrTooLong), connected}
	case a.Status == http.StatusOK:
		return a, nil
	}
	busy := a.Status == http.StatusTooManyRequests || a.Status == http.StatusServiceUnavailable
	return a, &fault{
		Failure: broke(CauseUnreachable, "%s: status %d: %s%s", r.cfg.URL, a.Status, service.Excerpt(a.Text), hint(a.Status)),
		again:   busy || a.Status >= 500, sample: !busy && !refuses(a.Status),
	}
}

// wait returns the time until the next attempt.
func wait(attempt int, h http.Header) time.Duration {
	if n, err := strconv.Atoi(h.Get("Retry-After")); err == nil && n >= 0 {
		return min(time.Duration(min(n, 3600))*time.Second, backoffMax)
	}
	return min(backoff<<min(attempt, 10), backoffMax)
}
