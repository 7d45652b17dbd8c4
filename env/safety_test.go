package env_test

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/rollout"
)

func TestAToolWithoutAChosenLimitMayWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wait := env.NewTool("wait", "Wait.", func(ctx context.Context, _ env.Call[struct{}], a struct{ Seconds int }) (string, error) {
			select {
			case <-time.After(time.Duration(a.Seconds) * time.Second):
				return "ok", nil
			case <-ctx.Done():
				return "", ctx.Err()
			}
		})
		e, err := env.NewToolEnv(env.ToolConfig[struct{}]{Tools: []env.Tool[struct{}]{wait}, Score: func(struct{}) float64 { return -1 }})
		require.NoError(t, err)
		play := func(ctx context.Context, seconds string) (*rollout.Transition, error) {
			start, err := e.Reset(ctx, rollout.Task{Messages: []rollout.Message{rollout.User("Wait.")}})
			require.NoError(t, err)
			call := rollout.ToolCall{Name: "wait", Arguments: json.RawMessage(`{"Seconds":` + seconds + `}`)}
			_, tr, err := e.Step(ctx, start.Session, rollout.Calls{Calls: []rollout.ToolCall{call}})
			return tr, err
		}
		job := blame.WithOutageWait(t.Context(), &blame.OutageWait{})
		a := blame.WithTries(job, "a")
		b := blame.WithTries(job, "b")
		c := blame.WithTries(job, "c")

		tr, err := play(a, "120")
		require.NoError(t, err)
		assert.Nil(t, tr.Failure)

		_, err = play(a, "9999")
		assert.Equal(t, blame.Neighbour, blame.Of(err))
		tr, err = play(a, "9999")
		require.NoError(t, err)
		assert.Equal(t, rollout.StopTimeLimit, tr.Stop)
		assert.Equal(t, new(-1.0), tr.Outcome)

		_, err = play(b, "7777")
		assert.Equal(t, blame.Neighbour, blame.Of(err))
		_, err = play(c, "8888")
		assert.Equal(t, blame.Outage, blame.Of(err), "calls of two tasks hang")
	})
}
