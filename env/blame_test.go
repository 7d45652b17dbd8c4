package env_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/internal/blametest"
	"focus/internal/fault/blame"
	"focus/rollout"
)

type order struct{ Do string }

func withTool(t *testing.T, limit time.Duration, schema rollout.ToolSchema, do func(context.Context, string) error) env.Env {
	e, err := env.NewToolEnv(env.ToolConfig[int]{
		Limits: env.Limits{CallTime: limit},
		Open:   func(context.Context, rollout.Task) (int, []rollout.Message, error) { return 0, nil, nil },
		Tools:  []env.Tool[int]{env.ReadTool(schema, func(ctx context.Context, _ env.Call[int], o order) (string, error) { return "fine", do(ctx, o.Do) })},
	})
	require.NoError(t, err)
	return e
}

func TestWhoCausedIt(t *testing.T) {
	t.Parallel()
	blametest.Env(t, blametest.Kind[env.Env]{InMemory: true, Refuses: true, Hidden: []string{"import"}, New: func(t *testing.T, limit time.Duration) (env.Env, func()) {
		var w blametest.Worker
		return withTool(t, limit, blametest.Tool(), func(ctx context.Context, word string) error {
			switch word {
			case "mistake":
				return env.Refuse("%v", blametest.ErrMistake)
			case "outage":
				return &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			return w.Do(ctx, word)
		}), nil
	}})
}

func TestAToolMarksAnOutage(t *testing.T) {
	closed := errors.New("the shop is closed")
	assert.NoError(t, env.Outage(nil))
	for _, wait := range []time.Duration{0, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			e := withTool(t, time.Minute, blametest.Tool(), func(ctx context.Context, _ string) error {
				select {
				case <-time.After(wait):
				case <-ctx.Done():
				}
				return fmt.Errorf("look up: %w", env.Outage(closed))
			})
			start, err := e.Reset(t.Context(), rollout.Task{})
			require.NoError(t, err)
			_, _, err = e.Step(t.Context(), start.Session, calls("work", `{"do":"a"}`))
			require.ErrorIs(t, err, closed, "after %s", wait)
			assert.Equal(t, blame.Outage, blame.Of(err), "after %s", wait)
		})
	}
}

func TestNullableArguments(t *testing.T) {
	schema := rollout.ToolSchema{Name: "work", Parameters: []byte(`{"properties":{"do":{"type":"string","enum":["a"],"nullable":true},"n":{"type":"integer"}}}`)}
	e := withTool(t, time.Minute, schema, func(context.Context, string) error { return nil })
	start, err := e.Reset(t.Context(), rollout.Task{})
	require.NoError(t, err)
	for _, c := range []struct {
		arguments string
		valid     bool
	}{{`{"do":null}`, true}, {`{"do":"a"}`, true}, {`{"do":"b"}`, false}, {`{"n":null}`, false}} {
		t.Run(c.arguments, func(t *testing.T) {
			_, tr, err := e.Step(t.Context(), start.Session, calls("work", c.arguments))
			require.NoError(t, err)
			assert.Equal(t, c.valid, tr.Failure == nil)
		})
	}
}

func TestPatternsOfOtherDialectsAreLeftToTheTool(t *testing.T) {
	for _, c := range []struct{ field, want string }{
		{`{"pattern":"^(?!\\.)[a-z]+$"}`, "fine"},
		{`{"pattern":"^(a)\\1$"}`, "fine"},
		{`{"not":{"pattern":"(?<=b)a"}}`, "fine"},
		{`{"pattern":"^(?!b)","minLength":3}`, "minLength"},
		{`{"pattern":"^b"}`, "does not match"},
	} {
		t.Run(c.field, func(t *testing.T) {
			e := withTool(t, time.Minute, rollout.ToolSchema{Name: "work", Parameters: []byte(`{"properties":{"do":` + c.field + `}}`)}, func(context.Context, string) error { return nil })
			start, err := e.Reset(t.Context(), rollout.Task{})
			require.NoError(t, err)
			_, tr, err := e.Step(t.Context(), start.Session, calls("work", `{"do":"aa"}`))
			require.NoError(t, err)
			assert.Contains(t, tr.Observations[0].Content, c.want)
		})
	}
}
