package mcp_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

func answers(err error) func(context.Context) error {
	return func(context.Context) error { return err }
}

func TestPicturesOfAResult(t *testing.T) {
	file := func(seed int) string { return base64.StdEncoding.EncodeToString(picturetest.PNG(t, 4, 4, seed)) }
	c := scripted(fmt.Sprintf(`"result":{"content":[{"type":"text","text":"a"},{"type":"image","mimeType":"image/png","data":%q},`+
		`{"type":"resource","resource":{"uri":"file:///b","blob":%q}},{"type":"audio","mimeType":"audio/wav","data":""}]}`, file(1), file(2)))
	const notes = "a\n[image: image/png]\n[image: image/png]\n[audio: audio/wav]"
	work := func(e env.Env, check error) rollout.Message {
		require.NoError(t, e.Abilities().UsePictures(t.Context(), answers(check)))
		return step(t, e, start(t, e), call("work", `{}`)).Observations[0]
	}

	e := open(t, c)
	got := work(e, nil)
	assert.Equal(t, "a\n\n\n[audio: audio/wav]", got.Content)
	assert.Equal(t, []rollout.PlacedPicture{{Picture: picturetest.New(t, 4, 4, 1), At: 2}, {Picture: picturetest.New(t, 4, 4, 2), At: 3}}, got.Pictures)
	assert.Empty(t, e.Abilities().Warnings())

	assert.Equal(t, notes, work(e, env.ErrTextOnly).TextWith("a picture"))
	assert.Contains(t, e.Abilities().Warnings()[0], "the model sees only a note")

	require.NoError(t, e.Abilities().UsePictures(t.Context(), answers(blame.Mark(blame.Job, errors.New("no proof")))))
	_, _, err := e.Step(t.Context(), start(t, e), call("work", `{}`))
	assert.Equal(t, blame.Job, blame.Of(err))

	c.IgnoreMedia = true
	e = open(t, c)
	assert.Equal(t, notes, work(e, nil).TextWith("a picture"))
	assert.Empty(t, e.Abilities().Warnings())
}

func TestWhoCausedABrokenPicture(t *testing.T) {
	e := open(t, scripted(`"result":{"content":[{"type":"image","mimeType":"image/png","data":"iVBORw0KGgo="}]}`))
	require.NoError(t, e.Abilities().UsePictures(t.Context(), answers(nil)))
	_, _, err := e.Step(t.Context(), start(t, e), call("work", `{"z":"click"}`))
	assert.Equal(t, blame.Infrastructure, blame.Of(err))

	tr := step(t, e, start(t, e), call("work", `{"z":"plot.png"}`))
	assert.Contains(t, tr.Observations[0].Content, "the PNG file is cut")
	assert.Equal(t, env.CauseBadPicture, tr.Failure.Cause)
}

func TestASliverThatTheModelMayHaveChosenIsItsMistake(t *testing.T) {
	file := base64.StdEncoding.EncodeToString(picturetest.PNG(t, 201, 1, 1))
	e := open(t, scripted(fmt.Sprintf(`"result":{"content":[{"type":"image","mimeType":"image/png","data":%q}]}`, file)))
	require.NoError(t, e.Abilities().UsePictures(t.Context(), answers(nil)))
	assert.Len(t, step(t, e, start(t, e), call("work", `{}`)).Observations[0].Pictures, 1)

	tr := step(t, e, start(t, e), call("work", `{"z":"crop"}`))
	assert.Contains(t, tr.Observations[0].Content, "201×1 pixels")
	require.NotNil(t, tr.Failure)
	assert.Equal(t, env.CauseBadPicture, tr.Failure.Cause)
}
