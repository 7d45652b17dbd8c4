package batches

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy/render"
	"focus/policy/tinylm"
)

func TestTheBestLimitIsTheFirstToEnd(t *testing.T) {
	seconds := map[int]float64{16: 50, 32: 20, 64: 30}
	for _, c := range []struct {
		name   string
		broken int
		err    string
	}{
		{name: "all work"},
		{name: "a limit that could have won fails", broken: 64, err: "limit 64: broken"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				best, err := firstToEnd(t.Context(), []int{16, 32, 64}, func(ctx context.Context, limit int) (Time, error) {
					if limit == c.broken {
						return Time{}, errors.New("broken")
					}
					select {
					case <-time.After(time.Duration(seconds[limit]) * time.Second):
						return Time{Seconds: seconds[limit]}, nil
					case <-ctx.Done():
						return Time{}, ctx.Err()
					}
				})
				if c.err != "" {
					require.EqualError(t, err, c.err)
					return
				}
				require.NoError(t, err)
				assert.Equal(t, Time{Seconds: 20, Limit: 32, LimitsTried: []int{16, 32, 64}}, best)
				assert.Equal(t, 20*time.Second, time.Since(began), "the slower limits are stopped")
			})
		})
	}
}

func TestTheLoopFillsItsLimitOnEachServer(t *testing.T) {
	chat, err := render.LoadFS(tinylm.Bundled(), render.Options{})
	require.NoError(t, err)
	r := &runner{chat: chat}
	urls := []string{"a", "b"}
	for _, c := range []struct {
		name string
		play func(context.Context, workload) error
		peak int
	}{
		{"a limit", func(ctx context.Context, w workload) error { return r.playLimited(ctx, w, urls, 3) }, 3},
		{"no limit", func(ctx context.Context, w workload) error { return r.playLoop(ctx, w, urls) }, 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				open, peak := map[string]int{}, map[string]int{}
				played := map[string]bool{}
				add := func(one *conversation, n int) {
					mu.Lock()
					defer mu.Unlock()
					open[one.url] += n
					peak[one.url] = max(peak[one.url], open[one.url])
					played[one.session] = true
				}
				w := workload{tasks: 2, roots: group, play: func(one *conversation) error {
					add(one, 1)
					time.Sleep(time.Duration(1+one.random.IntN(9)) * time.Second)
					add(one, -1)
					return nil
				}}
				require.NoError(t, c.play(t.Context(), w))
				assert.Equal(t, map[string]int{"a": c.peak, "b": c.peak}, peak)
				assert.Len(t, played, 16)
			})
		})
	}
}
