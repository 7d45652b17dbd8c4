package reward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"focus/env/internal/timelimit"
	"focus/internal/client/service"
	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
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
	Timeout time.Duration `yaml:"timeout" resume:"free"`
	// Retries is how often a request is sent again after a broken connection or a status of
	// 500 and above. Default 8. A negative number means never. For a service that is gone or
	// overloaded, a job waits as long as run.outage_wait says.
	Retries int `yaml:"retries"`
	// Compares says that the service compares the rollouts of a task with each other. Default false.
	Compares bool `yaml:"compares"`
	// Connections is the maximum number of requests that are open at the same time. Default
	// 64.
	Connections int `yaml:"connections"`
	// Pictures adds the file of each image to the messages of a request, as a data URI. Default false: they have only
	// its hash, its size and its place.
	Pictures bool `yaml:"pictures"`
	// Outage is a regular expression for more errors that mean that a service is down. Such a rollout gets
	// no reward. Default: only the usual connection errors.
	Outage string `yaml:"outage"`
	// NotOutage is a regular expression for errors that the model caused, although they look like an
	// outage or a missing package. Set it if the model chooses addresses. Default: none.
	NotOutage string `yaml:"not_outage"`
}

// Validate reports all invalid keys at once.
func (c HTTPConfig) Validate() error {
	err := blame.CheckPatterns(c.Outage, c.NotOutage)
	return errors.Join(err, service.CheckURL(c.URL, "http://127.0.0.1:9000/score"), notNegative("timeout", c.Timeout), notNegative("connections", c.Connections))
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
	r := &remote{cfg: c, service: s, open: make(chan struct{}, c.Connections)}
	r.outages = blame.Outages{AddText: c.Outage, RemoveText: c.NotOutage}
	return Reward{Name: "http", Input: Sample.Answer, Score: r.score, Compares: r.cfg.Compares, Close: func() error { s.Close(); return nil }}
}

// remote is a reward behind a service.
type remote struct {
	cfg     HTTPConfig
	service *service.Client
	outages blame.Outages
	gate    timelimit.Gate
	open    chan struct{} // has one entry for each open request
	// frozen says that the service has given no answer since it left a request without samples unanswered.
	frozen atomic.Bool
}

func (r *remote) score(ctx context.Context, samples []Sample) []Score {
	return ask(samples, r.cfg.Compares, func(samples []Sample) ([]Score, *fault) {
		for attempt := 0; ; attempt++ {
			a, f := r.post(ctx, samples)
			if f == nil {
				scores, failed := readScores(a.Text, samples, r.outages)
				if failed == nil {
					return scores, nil
				}
				failed.Detail = r.cfg.URL + ": " + failed.Detail
				return nil, &fault{Failure: failed, sample: true}
			}
			asked := service.RetryAfter(a.Header)
			jobWaits := blame.InJob(ctx) && blame.Of(f.Failure) == blame.Gone && asked == 0
			if !f.again || jobWaits || attempt >= r.cfg.Retries || f.apart(samples, r.cfg.Compares) {
				return nil, f
			}
			if (backoff.Doubling{First: 250 * time.Millisecond, Longest: 15 * time.Second}).Wait(ctx, attempt, asked) != nil {
				return nil, &fault{Failure: f.Failure}
			}
		}
	})
}

// post makes one attempt.
func (r *remote) post(ctx context.Context, samples []Sample) (a service.Answer, _ *fault) {
	select {
	case r.open <- struct{}{}:
		defer func() { <-r.open }()
	case <-ctx.Done():
		return service.Answer{}, &fault{Failure: broke(CauseUnreachable, "%s: %v", r.cfg.URL, ctx.Err())}
	}
	wasFrozen := r.frozen.Load()
	request := requestOf(samples)
	if r.cfg.Pictures {
		request.addFiles()
	}
	err := inTime(ctx, &r.gate, samples, r.cfg.Timeout, func(ctx context.Context) (err error) {
		a, err = r.service.Post(ctx, request)
		return err
	})
	if err == nil {
		r.frozen.Store(false)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return a, &fault{Failure: broke(CauseUnreachable, "%v", err)}
	case blame.OfConnection(err) == blame.Gone:
		return a, &fault{Failure: blame.Failure(blame.Gone, CauseUnreachable, err), again: true}
	case errors.Is(err, context.DeadlineExceeded):
		// A service that has woken up just now has not had the whole time for this request.
		if r.probeFrozen(ctx) || wasFrozen {
			return a, &fault{Failure: blame.Failure(blame.Gone, CauseTimeLimit, r.late())}
		}
		return a, &fault{Failure: blame.Failure(blame.Infrastructure, CauseTimeLimit, r.late()), sample: true}
	case err != nil:
		return a, &fault{broke(CauseUnreachable, "%v", err), !errors.Is(err, service.ErrTooLong), true}
	case a.Status == http.StatusOK:
		return a, nil
	}
	v := blame.OfStatus(a.Status)
	if told := r.outages.OfText(string(a.Text), said(samples)); v == blame.Infrastructure && told != blame.Policy {
		v = told
	}
	return a, &fault{
		Failure: blame.Failure(v, CauseUnreachable, fmt.Errorf("%s: status %d: %s%s", r.cfg.URL, a.Status, service.Excerpt(a.Text), hint(a.Status))),
		again:   v != blame.Refused && v != blame.Job, sample: v != blame.Gone && v != blame.Job && !refuses(a.Status),
	}
}

func (r *remote) late() error {
	return fmt.Errorf("%s: no answer within %s (reward.timeout)", r.cfg.URL, r.cfg.Timeout)
}

// probeFrozen reports whether the service of a job does not even answer a request without samples.
func (r *remote) probeFrozen(ctx context.Context) bool {
	if !blame.InJob(ctx) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, min(r.cfg.Timeout, 10*time.Second))
	defer cancel()
	_, err := r.service.Post(ctx, requestOf(nil))
	frozen := errors.Is(err, context.DeadlineExceeded) || blame.OfConnection(err) == blame.Gone
	r.frozen.Store(frozen)
	return frozen
}
