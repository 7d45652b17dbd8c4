package env_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/picture/picturetest"
	"focus/rollout"
)

func TestToolShowsPictures(t *testing.T) {
	a, b := picturetest.New(t, 4, 4, 1), picturetest.New(t, 4, 4, 2)
	schema := rollout.ToolSchema{Name: "look", Parameters: json.RawMessage(`{"type":"object"}`)}
	e, err := env.NewToolEnv(env.ToolConfig[int]{
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) { return 0, nil, nil },
		Tools: []env.Tool[int]{env.WriteTool(schema, func(context.Context, env.Call[int], struct{}) (env.Effect[int], error) {
			effect := env.Effect[int]{Result: "\xff"}.WithPicture(a)
			effect.Result += "0123456789"
			return effect.WithPicture(b), nil
		})},
		Limits: env.Limits{ResultBytes: 5},
	})
	require.NoError(t, err)
	start, err := e.Reset(t.Context(), rollout.Task{Messages: []rollout.Message{rollout.User("Look.").WithPicture(b)}})
	require.NoError(t, err)
	assert.Equal(t, []rollout.PlacedPicture{{Picture: b, At: 5}}, start.Messages[0].Pictures)

	_, tr, err := e.Step(t.Context(), start.Session, rollout.Calls{Calls: []rollout.ToolCall{{Name: "look", Arguments: []byte("{}")}}})
	require.NoError(t, err)
	assert.Equal(t, "\ufffd01\n[cut: 5 of 13 bytes shown]", tr.Observations[0].Content)
	assert.Equal(t, []rollout.PlacedPicture{{Picture: a, At: 3}, {Picture: b, At: 5}}, tr.Observations[0].Pictures)
}
