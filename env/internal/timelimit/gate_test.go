package timelimit

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/blame"
)

const limit = 10 * time.Second

// late makes n calls at once as the engine would, and returns those that count as late. The
// server goes on with a call that was given up.
func late(t *testing.T, n int, input func(int) string, serve func(i int)) (out []int) {
	var g Gate
	var all sync.WaitGroup
	ctx, results := blame.WithOutageWait(t.Context(), &blame.OutageWait{}), make([]error, n)
	for i := range n {
		time.Sleep(time.Millisecond)
		all.Go(func() {
			for range 2 {
				_, err := g.Run(ctx, Call{Input: []byte(input(i)), Limit: limit}, func(ctx context.Context) {
					done := make(chan struct{})
					all.Go(func() { serve(i); close(done) })
					select {
					case <-done:
					case <-ctx.Done():
					}
					results[i] = ctx.Err()
				})
				if err == nil {
					return
				}
			}
			t.Errorf("call %d was crowded twice", i)
		})
	}
	all.Wait()
	for i, err := range results {
		if errors.Is(err, context.DeadlineExceeded) {
			out = append(out, i)
		}
	}
	return out
}

func TestLoadDecidesNothing(t *testing.T) {
	for _, c := range []struct {
		name  string
		input func(int) string
	}{
		{"different calls", strconv.Itoa},
		{"equal calls", func(int) string { return "" }},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				worker := make(chan struct{}, 1)
				work := func(d time.Duration) {
					worker <- struct{}{}
					time.Sleep(d)
					<-worker
				}
				assert.Empty(t, late(t, 256, c.input, func(int) { work(limit / 2) }), "a queue")
				assert.Empty(t, late(t, 32, c.input, func(int) {
					for range 20 {
						work(limit / 100)
					}
				}), "a shared processor")
				assert.Len(t, late(t, 8, c.input, func(int) { time.Sleep(2 * limit) }), 8, "slow calls")
			})
		})
	}
}

func TestOnlyTheSlowCallIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var served atomic.Int64
		assert.Equal(t, []int{3}, late(t, 8, strconv.Itoa, func(i int) {
			served.Add(1)
			time.Sleep(time.Second)
			if i == 3 {
				time.Sleep(time.Hour)
			}
		}))
		assert.EqualValues(t, 8, served.Load(), "no call runs twice")

		worker := make(chan struct{}, 1)
		assert.Equal(t, []int{0}, late(t, 8, strconv.Itoa, func(i int) {
			worker <- struct{}{}
			time.Sleep(time.Second)
			if i == 0 {
				time.Sleep(3 * limit)
			}
			<-worker
		}), "the others only waited for it")
	})
}
