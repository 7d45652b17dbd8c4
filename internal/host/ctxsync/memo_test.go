package ctxsync

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

var (
	errPermanent = errors.New("no such image")
	errOutage    = errors.New("the registry is down")
)

func permanent(err error) bool { return errors.Is(err, errPermanent) }

func TestWhatIsKept(t *testing.T) {
	for _, c := range []struct {
		name      string
		err       error
		cancel    bool
		wantCalls int
	}{
		{name: "a value", wantCalls: 1},
		{name: "a permanent error", err: errPermanent, wantCalls: 1},
		{name: "not an outage", err: errOutage, wantCalls: 2},
		{name: "not the error of cancelled work", err: errPermanent, cancel: true, wantCalls: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			var m Memo[string, int]
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			calls := 0
			compute := func() (int, error) {
				calls++
				if c.cancel {
					cancel()
				}
				return calls, c.err
			}
			_, err := m.Get(ctx, "a", compute, permanent)
			assert.Equal(t, c.err, err)
			got, err := m.Get(t.Context(), "a", compute, permanent)
			assert.Equal(t, c.err, err)
			assert.Equal(t, c.wantCalls, got)
		})
	}
}

func TestACallerWaitsOnlyForItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memo[string, string]
		get := func(ctx context.Context, key, value string, takes time.Duration) (string, error) {
			return m.Get(ctx, key, func() (string, error) {
				time.Sleep(takes)
				return value, nil
			}, permanent)
		}
		go func() { _, _ = get(t.Context(), "a", "first", time.Minute) }()
		synctest.Wait()

		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		got, _ := get(soon, "b", "other", 0)
		assert.Equal(t, "other", got)
		_, err := get(soon, "a", "second", 0)
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		got, _ = get(t.Context(), "a", "third", 0)
		assert.Equal(t, "first", got)
	})
}
