package contexts

import (
	"cmp"
	"context"
	"errors"
	"time"

	"focus/internal/fault/backoff"
)

const (
	defaultMaxRetries = 3
	defaultBaseDelay  = 2 * time.Second
	defaultMaxDelay   = time.Minute
)

// RetryConfig says how a request for a summary is sent again. The zero value sends it once.
type RetryConfig struct {
	// MaxRetries is how often the request is sent again. Default (0) 3. A negative number means never.
	MaxRetries int `yaml:"max_retries"`
	// BaseDelay is the longest wait before the first retry. It doubles with each retry. Default 2 s.
	BaseDelay time.Duration `yaml:"base_delay"`
	// MaxDelay is the longest wait before any retry. Default 60 s.
	MaxDelay time.Duration `yaml:"max_delay"`
}

// do calls try until it succeeds, its error is not temporary, or no retry is left.
func (r RetryConfig) do(ctx context.Context, try func() (Result, error)) (Result, error) {
	if r == (RetryConfig{}) {
		return try()
	}
	pause := backoff.Doubling{First: cmp.Or(r.BaseDelay, defaultBaseDelay), Longest: cmp.Or(r.MaxDelay, defaultMaxDelay)}
	for retry := 0; ; retry++ {
		res, err := try()
		var failure interface{ Temporary() bool }
		temporary := errors.As(err, &failure) && failure.Temporary()
		if !temporary || retry >= cmp.Or(r.MaxRetries, defaultMaxRetries) {
			return res, err
		}
		if err := pause.Wait(ctx, retry, 0); err != nil {
			return Result{}, err
		}
	}
}
