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
	for retry, longest := range map[int]time.Duration{0: time.Second, 2: 4 * time.Second, 4: b.Longest, 1000: b.Longest} {
		seen := map[time.Duration]bool{}
		for range 100 {
			d := b.Delay(retry, 0)
			seen[d] = true
			require.InDelta(t, longest*3/4, d, float64(longest/4), "retry %d", retry)
		}
		require.Greater(t, len(seen), 50, "clients must not come back together")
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
