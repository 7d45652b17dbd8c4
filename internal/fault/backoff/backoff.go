// Package backoff says how long a client waits before it tries again.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Doubling is a wait that begins with First and doubles up to Longest.
type Doubling struct{ First, Longest time.Duration }

// Delay returns the wait before a retry; the first one has the number 0. If the server has asked for a
// wait, it is that one, up to Longest. Otherwise it is a random time between half and all of the
// doubled wait, so that clients that failed together do not come back together.
func (b Doubling) Delay(retry int, asked time.Duration) time.Duration {
	if asked > 0 {
		return min(asked, b.Longest)
	}
	d := max(0, b.First)
	for ; retry > 0 && d < b.Longest; retry-- {
		d *= 2
	}
	d = max(0, min(d, b.Longest))
	return d/2 + rand.N(d/2+1)
}

// Wait waits for [Doubling.Delay], and returns the error of ctx.
func (b Doubling) Wait(ctx context.Context, retry int, asked time.Duration) error {
	select {
	case <-time.After(b.Delay(retry, asked)):
	case <-ctx.Done():
	}
	return ctx.Err()
}
