package throttle_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/throttle"
)

var errFull = blame.Shortage(errors.New("the disk was full"))

// host has room for some units. While more are taken, all that runs is lost.
type host struct {
	mu                   sync.Mutex
	room, taken, overrun int
	tries, peak          int
}

func (h *host) run(size int, length time.Duration) error {
	h.mu.Lock()
	before := h.overrun
	h.tries++
	h.taken += size
	h.peak = max(h.peak, h.taken)
	if h.taken > h.room {
		h.overrun++
	}
	h.mu.Unlock()
	time.Sleep(length)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.taken -= size
	if h.overrun > before {
		return errFull
	}
	return nil
}

// do runs n pieces of work at once, and returns their errors.
func (h *host) do(ctx context.Context, l *throttle.Lane, n, size int, length func(i int) time.Duration) []error {
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { errs[i] = l.Do(ctx, func(context.Context) error { return h.run(size, length(i)) }) })
	}
	all.Wait()
	return errs
}

func second(int) time.Duration { return time.Second }

func TestAllWorkEndsOnASmallHost(t *testing.T) {
	for _, c := range []struct {
		name    string
		room, n int
	}{{"room for one", 1, 40}, {"room for 3", 3, 100}, {"room for 50", 50, 500}} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var warnings notice.Channel
				ctx := throttle.With(t.Context(), &warnings)
				h := &host{room: c.room}
				someAreLong := func(i int) time.Duration { return time.Duration(1+i%10/9*30) * time.Second }
				require.NoError(t, errors.Join(h.do(ctx, &throttle.Lane{}, c.n, 1, someAreLong)...))
				assert.Less(t, h.tries, 5*c.n)
				require.Len(t, warnings.Texts(), 1)
				assert.Contains(t, warnings.Texts()[0], "fewer at once, because the disk was full")
			})
		})
	}
}

func TestAHealthyHostIsLimitedOnlyByMost(t *testing.T) {
	for most, want := range map[int]int{0: 20, 3: 3} {
		synctest.Test(t, func(t *testing.T) {
			h := &host{room: 100}
			h.do(throttle.With(t.Context(), nil), &throttle.Lane{Most: most}, 20, 1, second)
			assert.Equal(t, want, h.peak)
			assert.Equal(t, 20, h.tries)
		})
	}
}

func TestTheLimitGrowsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := throttle.With(t.Context(), nil)
		l := &throttle.Lane{}
		(&host{room: 2}).do(ctx, l, 8, 1, second)
		larger := &host{room: 1000}
		larger.do(ctx, l, 8, 1, second)
		assert.Less(t, larger.peak, 8)
		larger.do(ctx, l, 400, 1, second)
		assert.Greater(t, larger.peak, 32)
	})
}

func TestAloneMeansWithoutTheSandboxesOfOtherLanes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := throttle.With(t.Context(), nil)
		var small atomic.Int64
		var all sync.WaitGroup
		// The small ones never suffer, as when the kernel always kills the largest process.
		others := &throttle.Lane{Most: 4, Sandboxed: true}
		for range 1000 {
			all.Go(func() {
				assert.NoError(t, others.Do(ctx, func(context.Context) error {
					small.Add(1)
					defer small.Add(-1)
					time.Sleep(time.Second)
					return nil
				}))
			})
		}
		all.Go(func() {
			assert.NoError(t, new(throttle.Lane).Do(ctx, func(context.Context) error {
				time.Sleep(time.Hour) // work without a sandbox is not waited for
				return nil
			}))
		})
		began := time.Now()
		assert.NoError(t, new(throttle.Lane).Do(ctx, func(context.Context) error {
			time.Sleep(1500 * time.Millisecond)
			if small.Load() > 0 {
				return errFull
			}
			return nil
		}))
		assert.Less(t, time.Since(began), time.Minute)
		all.Wait()
	})
}

func TestWorkThatDoesNotFitAloneStopsAllWithSandboxes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := throttle.With(t.Context(), nil)
		h := &host{room: 1}
		began := time.Now()
		for _, err := range h.do(ctx, &throttle.Lane{}, 100, 2, second) {
			require.Equal(t, blame.Job, blame.Of(err))
			require.EqualError(t, err, "even with one rollout at a time, the disk was full")
		}
		assert.Less(t, time.Since(began), time.Minute, "each has tried alone")
		assert.NoError(t, new(throttle.Lane).Do(ctx, func(context.Context) error { return nil }))
	})
}

func TestAShortageOfSomeSecondsIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		assert.NoError(t, new(throttle.Lane).Do(throttle.With(t.Context(), nil), func(context.Context) error {
			if time.Since(began) < 7*time.Second {
				return errFull
			}
			return nil
		}))
	})
}

func TestInnerWorkPassesItsShortageUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tries := 0
		inner := &throttle.Lane{Sandboxed: true}
		assert.NoError(t, new(throttle.Lane).Do(throttle.With(t.Context(), nil), func(ctx context.Context) error {
			tries++
			return inner.Do(ctx, func(context.Context) error { return map[bool]error{true: errFull}[tries < 3] })
		}))
		assert.Equal(t, 3, tries)
	})
}

func TestWorkThatWaitsEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := throttle.With(t.Context(), nil)
		short, cancel := context.WithTimeout(ctx, time.Second/2)
		defer cancel()
		h := &host{room: 9}
		l := &throttle.Lane{Most: 1}
		require.ErrorIs(t, errors.Join(h.do(short, l, 3, 1, second)...), context.DeadlineExceeded)
		assert.Equal(t, 1, h.tries)
		assert.NoError(t, h.do(ctx, l, 1, 1, second)[0])
	})
}

// Short work raises the limit again during each long try, so halving alone would never leave the long work alone.
func TestLongWorkRunsAloneAlthoughShortWorkKeepsComing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(throttle.With(t.Context(), nil), time.Hour)
		lane := &throttle.Lane{Sandboxed: true}
		var others atomic.Int64
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				for ctx.Err() == nil {
					_ = lane.Do(ctx, func(context.Context) error { // only the end of ctx fails it
						others.Add(1)
						defer others.Add(-1)
						time.Sleep(time.Second)
						return nil
					})
				}
			})
		}
		tries := 0
		err := lane.Do(ctx, func(context.Context) error {
			tries++
			time.Sleep(30*time.Second + time.Millisecond)
			if others.Load() > 0 {
				return errFull
			}
			return nil
		})
		stop()
		all.Wait()
		assert.NoError(t, err)
		assert.LessOrEqual(t, tries, 9, "eight tries among others, and one alone")
	})
}
