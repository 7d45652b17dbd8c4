package backoff

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDelay(t *testing.T) {
	b := Doubling{First: time.Second, Longest: 10 * time.Second}
	for _, c := range []struct {
		name    string
		retry   int
		longest time.Duration
	}{
		{"the first retry", 0, time.Second},
		{"doubled twice", 2, 4 * time.Second},
		{"at the limit", 4, b.Longest},
		{"no overflow", 1000, b.Longest},
	} {
		t.Run(c.name, func(t *testing.T) {
			seen := map[time.Duration]bool{}
			for range 100 {
				d := b.Delay(c.retry, 0)
				seen[d] = true
				require.InDelta(t, c.longest*3/4, d, float64(c.longest/4))
			}
			require.Greater(t, len(seen), 50, "clients must not come back together")
		})
	}
	require.Equal(t, 3*time.Second, b.Delay(0, 3*time.Second))
	require.Equal(t, b.Longest, b.Delay(0, time.Hour))
	require.Zero(t, Doubling{}.Delay(3, 0))
}

func TestWaitEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		b, began := Doubling{Longest: time.Minute}, time.Now()
		require.NoError(t, b.Wait(ctx, 0, 3*time.Second))
		require.ErrorIs(t, b.Wait(ctx, 0, 3*time.Second), context.DeadlineExceeded)
		require.Equal(t, 5*time.Second, time.Since(began))
	})
}
