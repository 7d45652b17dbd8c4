package env_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/turn/picture/picturetest"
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

func TestASliverThatTheModelMayHaveChosenIsItsMistake(t *testing.T) {
	fits, sliver := picturetest.New(t, 200, 1, 1), picturetest.New(t, 201, 1, 1)
	schema := rollout.ToolSchema{Name: "crop", Parameters: json.RawMessage(`{"type":"object","properties":{"top":{"type":"integer"}}}`)}
	e, err := env.NewToolEnv(env.ToolConfig[int]{
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) { return 0, nil, nil },
		Tools: []env.Tool[int]{env.WriteTool(schema, func(context.Context, env.Call[int], struct{ Top int }) (env.Effect[int], error) {
			return env.Effect[int]{Result: "Parts:"}.WithPicture(sliver).WithPicture(fits), nil
		})},
	})
	require.NoError(t, err)
	crop := func(arguments string) *rollout.Transition {
		start, err := e.Reset(t.Context(), rollout.Task{Messages: []rollout.Message{rollout.User("Look.")}})
		require.NoError(t, err)
		_, tr, err := e.Step(t.Context(), start.Session, rollout.Calls{Calls: []rollout.ToolCall{{Name: "crop", Arguments: []byte(arguments)}}})
		require.NoError(t, err)
		return tr
	}
	assert.Equal(t, "Parts:<><>", crop(`{}`).Observations[0].TextWith("<>"))

	tr := crop(`{"top":1}`)
	assert.Regexp(t, `^Parts:\[error: .*201×1 pixels.*\]<>$`, tr.Observations[0].TextWith("<>"))
	require.NotNil(t, tr.Failure)
	assert.Equal(t, env.CauseBadPicture, tr.Failure.Cause)
	assert.Equal(t, rollout.FailureVisible, tr.Failure.Class)
}
