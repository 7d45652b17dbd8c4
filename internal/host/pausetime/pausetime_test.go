package pausetime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// pauseLater plans a pause, and returns at once.
func pauseLater(c *Clock, after, length time.Duration) {
	time.AfterFunc(after, c.Begin)
	time.AfterFunc(after+length, c.End)
}

func TestAStopwatchLeavesOutEachMomentOfAPauseOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Clock
		c.Begin()
		time.Sleep(time.Hour)
		watch, plain := Start(c.Total), Start(nil)
		time.Sleep(time.Second)
		c.End()
		pauseLater(&c, 2*time.Second, 4*time.Second)
		pauseLater(&c, 3*time.Second, 5*time.Second)
		time.Sleep(10 * time.Second)
		assert.Equal(t, 7*time.Second, watch.Paused())
		assert.Equal(t, 4*time.Second, watch.Elapsed())
		assert.Equal(t, 11*time.Second, plain.Elapsed())
	})
}

func TestATimeoutStandsStillInAPauseUnlessItsRequestIsServed(t *testing.T) {
	for _, c := range []struct {
		name         string
		served, want time.Duration
	}{
		{"waiting", 0, time.Hour + time.Minute},
		{"served at the start of the pause", 30 * time.Second, time.Hour + 40*time.Second},
		{"hanging", 2 * time.Hour, time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var clock Clock
				pauseLater(&clock, 10*time.Second, time.Hour)
				began := time.Now()
				ctx, timer, cancel := WithTimeout(t.Context(), clock.Total, time.Minute)
				defer cancel()
				derived, cancelDerived := context.WithCancel(ctx)
				defer cancelDerived()
				assert.NoError(t, timer.Serving(func() error {
					select {
					case <-derived.Done():
					case <-time.After(c.served):
					}
					return nil
				}))
				<-derived.Done()
				assert.Equal(t, c.want, time.Since(began))
				assert.Equal(t, context.DeadlineExceeded, derived.Err())
			})
		})
	}
}

func TestATimeoutCanBeCancelledInAPause(t *testing.T) {
	var clock Clock
	clock.Begin()
	parent, cancelParent := context.WithCancel(t.Context())
	ctx, _, cancel := WithTimeout(parent, clock.Total, time.Hour)
	defer cancel()
	assert.NoError(t, ctx.Err())
	cancelParent()
	assert.Equal(t, context.Canceled, ctx.Err())
}
