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
		wait := env.NewTool("wait", "", func(_ context.Context, c env.Call[counts], a struct{ Seconds int }) (string, error) {
			time.Sleep(time.Duration(a.Seconds) * time.Second)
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

func TestAStateIsNotReadWhileItIsScored(t *testing.T) {
	type cache = map[string]int
	for name, score := range map[string]func(env.Env, env.Session) error{
		"Answer": func(e env.Env, s env.Session) error {
			_, _, err := e.Finish(t.Context(), s, rollout.Text{Content: "42"})
			return err
		},
		"Score": func(e env.Env, s env.Session) error {
			_, err := e.Abilities().Score(t.Context(), s)
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			fill := func(c cache) float64 {
				time.Sleep(time.Second)
				mu.Lock()
				defer mu.Unlock()
				c["scores"]++
				return 1
			}
			wait := env.NewTool("wait", "", func(context.Context, env.Call[cache], struct{}) (string, error) {
				time.Sleep(2 * time.Second)
				return "ok", nil
			})
			e := must(env.NewToolEnv(env.ToolConfig[cache]{
				Tools:  []env.Tool[cache]{wait},
				Open:   func(context.Context, rollout.Task) (cache, []rollout.Message, error) { return cache{}, nil, nil },
				Answer: func(c cache, _ string) float64 { return fill(c) },
				Score:  fill,
			}))
			e.Abilities().ExpectBranches()
			start := must(e.Reset(t.Context(), rollout.Task{}))
			var other sync.WaitGroup
			other.Go(func() { assert.NoError(t, score(e, start.Session)) })
			synctest.Wait()
			_, _, err := e.Step(t.Context(), start.Session, calls("wait", "{}"))
			require.NoError(t, err)
			other.Wait()
			assert.Empty(t, e.Abilities().Warnings(), "%s: the watch has read the map before and after it was written", name)
		})
	}
}
