package harbor

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/blame"
)

// The texts are those of Harbor 0.32.0 and of the exceptions that it catches.
func TestWhatAnErrorSuggests(t *testing.T) {
	for _, c := range []struct {
		text string
		want cause
	}{
		{"status 429: SandboxException: wait", limited},
		{"DaytonaRateLimitError: slow down", limited},
		{"ResourceExhaustedError: no capacity", limited},
		{"RuntimeError: Docker compose command failed for environment a. Command: docker compose build. Return code: 1. Stdout: toomanyrequests", limited},
		{"status 503: ApiException: ", likelyOutage},
		{"TimeoutError: ", likelyOutage},
		{"ConnectError: [Errno 111] Connection refused", likelyOutage},
		{"status 401: DaytonaError: invalid", ofJob},
		{"DaytonaAuthenticationError: invalid", ofJob},
		{"SandboxBuildFailedError: Sandbox build failed for environment 'a'", notBuilt},
		{"RuntimeError: Docker compose command failed for environment a. Command: docker compose build. Return code: 1. Stdout: curl: status 401: no", notBuilt},
		{"HealthcheckError: Healthcheck failed after 3 consecutive retries: true", notBuilt},
		{"RuntimeError: Sandbox not found. Please build the environment first.", unclear},
	} {
		t.Run(c.text, func(t *testing.T) { assert.Equal(t, c.want, newFailure("", c.text).cause) })
	}
}

// callAll lets callers call a provider at once. fails says what a call or the probe gives at a time after the start.
func callAll(t *testing.T, callers int, fails func(at time.Duration, probe bool) error) (errs []error, requests int64) {
	var count atomic.Int64
	began := time.Now()
	ask := func(probe bool) error {
		count.Add(1)
		time.Sleep(100 * time.Millisecond)
		return fails(time.Since(began), probe)
	}
	s := newService("call", 8, func(context.Context) error { return ask(true) })
	ctx := blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: 10 * time.Minute})
	errs = make([]error, callers)
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() { errs[i] = s.persist(ctx, func() error { return ask(false) }) })
	}
	all.Wait()
	return errs, count.Load()
}

func TestAnOutageOfAnyLengthFailsNoCall(t *testing.T) {
	for _, cause := range []cause{unclear, likelyOutage, limited} {
		for length := 50 * time.Millisecond; length < 9*time.Minute; length += length / 8 {
			synctest.Test(t, func(t *testing.T) {
				errs, _ := callAll(t, 3, func(at time.Duration, _ bool) error {
					if at < length {
						return &failure{cause, "down"}
					}
					return nil
				})
				assert.NoError(t, errors.Join(errs...), "cause %d, length %s", cause, length)
			})
		}
	}
}

func TestAllCallersWaitAsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		errs, requests := callAll(t, 100, func(time.Duration, bool) error { return &failure{unclear, "down"} })
		for _, err := range errs {
			assert.ErrorIs(t, err, blame.ErrStillGone)
			assert.Equal(t, blame.Gone, blame.Of(err))
		}
		// Each caller asks twice. Then a turn of three requests comes at most every 2.5 s, apart from the first five.
		assert.LessOrEqual(t, requests, int64(200+3*(245+5)))
	})
}

func TestOnlyOneSandboxFails(t *testing.T) {
	for _, c := range []struct {
		name     string
		cause    cause
		requests int64
		isJob    bool
	}{
		{name: "three tries and two probes", cause: unclear, requests: 5},
		{name: "more tries for what looks like an outage", cause: likelyOutage, requests: 10},
		{name: "a build is tried twice", cause: notBuilt, requests: 2},
		{name: "a refusal once", cause: unsupported, requests: 1},
		{name: "a rejected key stops the job", cause: ofJob, requests: 1, isJob: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				errs, requests := callAll(t, 1, func(_ time.Duration, probe bool) error {
					if probe {
						return nil
					}
					return &failure{c.cause, "no"}
				})
				_, ofSandbox := errors.AsType[*failure](errs[0])
				assert.Equal(t, !c.isJob, ofSandbox)
				assert.Equal(t, c.isJob, blame.Of(errs[0]) == blame.Job)
				assert.Equal(t, c.requests, requests)
			})
		})
	}
}
