package env_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/rollout"
)

// To read a map while another call writes to it would end the program.
func TestAStateIsComparedOnlyWhenNoToolRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type counts = map[string]int
		var mu sync.Mutex
		wait := env.NewTool("wait", "", func(_ context.Context, c env.Call[counts], a struct{ Seconds time.Duration }) (string, error) {
			time.Sleep(a.Seconds * time.Second)
			mu.Lock()
			defer mu.Unlock()
			c.State["calls"]++
			return "ok", nil
		})
		e := must(env.NewToolEnv(env.ToolConfig[counts]{
			Tools: []env.Tool[counts]{wait},
			Open:  func(context.Context, rollout.Task) (counts, []rollout.Message, error) { return counts{}, nil, nil },
		}))
		can := e.Abilities()
		can.ExpectBranches()
		start := must(e.Reset(t.Context(), rollout.Task{}))
		var branches sync.WaitGroup
		for _, arguments := range []string{`{"Seconds": 1}`, `{"Seconds": 3}`} {
			branches.Go(func() {
				_, _, err := e.Step(t.Context(), start.Session, calls("wait", arguments))
				assert.NoError(t, err)
			})
		}
		time.Sleep(2 * time.Second)
		require.Empty(t, can.Warnings())
		branches.Wait()
		require.Len(t, can.Warnings(), 1)
		require.Contains(t, can.Warnings()[0], "in place")
	})
}
