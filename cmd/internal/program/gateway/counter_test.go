package gateway

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/tally"
)

func TestCounterAddsEventsAndMarksRollouts(t *testing.T) {
	c := newCounter()
	var events sync.WaitGroup
	for range 20 {
		events.Go(func() {
			c.add(tally.CountRetries)
			c.mark(tally.CountInexact)
			c.markIgnored([]string{"seed"})
		})
	}
	events.Wait()
	counts := c.snapshot()
	c.reset()
	require.Equal(t, map[string]int{"retries": 20, "inexact": 1, "ignored.seed": 1}, counts)
	require.Empty(t, c.snapshot())
}

func TestCounterBoundsTheNamesThatAProgramChooses(t *testing.T) {
	c := newCounter()
	long := strings.Repeat("x", 100)
	c.addRefused(long)
	for i := range 2 * maxCounts {
		c.markIgnored([]string{strconv.Itoa(i)})
	}
	c.addRefused("late")
	c.addRefused(long)
	counts := c.snapshot()
	require.Len(t, counts, maxCounts)
	require.Equal(t, 2, counts["refused."+long[:40]], "a known name is still counted")
}
