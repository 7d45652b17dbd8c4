package remote_test

import (
	"cmp"
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/remote"
	"focus/internal/fault/blame"
	"focus/rollout"
)

func TestWhoCausedTheErrorOfAServersTool(t *testing.T) {
	errorOf := map[string]string{
		`{"item":"rum"}`:     "HTTP Error 500: Internal Server Error",
		`{"item":"gin"}`:     "Error executing tool buy: name 'math' is not defined",
		`{"item":"math.pi"}`: "Error executing tool buy: name 'math' is not defined",
	}
	call := func(_ context.Context, _ string, arguments json.RawMessage) (remote.Result, error) {
		time.Sleep(time.Second)
		if text := errorOf[string(arguments)]; text != "" {
			return remote.Result{}, cmp.Or(remote.Config{}.ToolFailure("shop", text, arguments), env.Refuse("%s", text))
		}
		return remote.Result{Result: "ok"}, nil
	}
	synctest.Test(t, func(t *testing.T) {
		e := remote.New(remote.Protocol{Open: func(context.Context, rollout.Task) (*remote.Session, error) {
			tools := []rollout.ToolSchema{{Name: "buy", Parameters: json.RawMessage(`{"type":"object"}`)}}
			return &remote.Session{Tools: tools, Call: call, Close: func() error { return nil }}, nil
		}}, remote.Config{})
		ctx := blame.WithTries(t.Context(), "task")
		buy := func(item string) blame.Verdict {
			start, err := e.Reset(ctx, rollout.Task{})
			require.NoError(t, err)
			defer func() { assert.NoError(t, start.Session.Close()) }()
			calls := []rollout.ToolCall{{Name: "buy", Arguments: json.RawMessage(`{"item":"` + item + `"}`)}}
			_, _, err = e.Step(ctx, start.Session, rollout.Calls{Calls: calls})
			return blame.Of(err)
		}
		assert.Equal(t, blame.Job, buy("gin"))
		assert.Empty(t, buy("math.pi"), "the model has written the name")
		assert.Equal(t, blame.Outage, buy("rum"))
		assert.Empty(t, buy("tea"))
		for range 4 {
			assert.Equal(t, blame.Neighbour, buy("rum"))
		}
		assert.Empty(t, buy("rum"), "it keeps failing while another call works")
	})
}
