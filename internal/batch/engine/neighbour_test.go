package engine

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/internal/batch/events"
	"focus/internal/fault/blame"
	"focus/internal/fault/throttle"
	"focus/search"
)

// A worker dies at each 300th call, and takes all its rollouts with it. Each of 256 rollouts needs 5 calls.
func TestRolloutsEndInAWorkerThatKeepsDying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		calls := 0
		from := &source{Source: &Source{Player: foreign(func(_ context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
			life := -1
			for range 5 {
				time.Sleep(time.Second)
				mu.Lock()
				if life < 0 {
					life = calls / 300
				}
				lost := life != calls/300
				if !lost {
					calls++
				}
				mu.Unlock()
				if lost {
					return nil, blame.Mark(blame.Neighbour, errors.New("the worker died"))
				}
			}
			return []agent.Checkpoint{{State: *x.From}}, nil
		})}}
		var all sync.WaitGroup
		e := bareExpander()
		ctx := throttle.With(t.Context(), nil)
		for range 256 {
			all.Go(func() {
				at := expansionRun{source: from, observer: events.DiscardGroup{}, x: search.Expansion{Pick: search.Pick{From: 1}}}
				assert.Nil(t, e.attempts(ctx, &at).Failure)
			})
		}
		all.Wait()
		require.Less(t, calls, 3*256*5)
	})
}
