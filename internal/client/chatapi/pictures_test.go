package chatapi

import (
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/fault/blame"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

func TestPicturesAreOnlyInMessagesOfTheUser(t *testing.T) {
	var sent string
	c := clientOf(t, Config{}, func(r string) (int, string) {
		sent = r
		return 200, hello
	})
	with := func(m rollout.Message, seed int) rollout.Message {
		return m.WithPicture(picturetest.New(t, 8, 8, seed))
	}
	part := func(seed int) string {
		return fmt.Sprintf(`{"type": "image_url", "image_url": {"url": "data:image/png;base64,%s"}}`, base64.StdEncoding.EncodeToString(picturetest.PNG(t, 8, 8, seed)))
	}
	a, b := rollout.ToolCall{ID: "a", Name: "f", Arguments: []byte(`{}`)}, rollout.ToolCall{ID: "b", Name: "f", Arguments: []byte(`{}`)}
	_, err := c.Ask(t.Context(), Request{Messages: []rollout.Message{
		with(rollout.System("Map: "), 1),
		with(rollout.User("Is "), 2).WithContentOf(rollout.User(" red?")),
		{Role: "assistant", ToolCalls: []rollout.ToolCall{a, b}}, with(rollout.ToolResult(b, "B"), 4), with(rollout.ToolResult(a, "A"), 3),
		with(rollout.ToolResult(a, ""), 5),
	}})
	require.NoError(t, err)
	assert.JSONEq(t, `[
		{"role": "system", "content": "Map: `+movedPicture+`"}, {"role": "user", "content": [`+part(1)+`]},
		{"role": "user", "content": [{"type": "text", "text": "Is "}, `+part(2)+`, {"type": "text", "text": " red?"}]},
		{"role": "assistant", "tool_calls": [
			{"id": "a", "type": "function", "function": {"name": "f", "arguments": "{}"}},
			{"id": "b", "type": "function", "function": {"name": "f", "arguments": "{}"}}]},
		{"role": "tool", "tool_call_id": "a", "content": "A`+movedPicture+`"}, {"role": "tool", "tool_call_id": "b", "content": "B`+movedPicture+`"},
		{"role": "user", "content": [`+part(3)+`, `+part(4)+`]},
		{"role": "user", "content": [`+part(5)+`]}]`, gjson.Get(sent, "messages").Raw)
}

func TestPictureWithoutBytesStopsTheJob(t *testing.T) {
	c := clientOf(t, Config{}, func(string) (int, string) { return 200, hello })
	_, err := c.Ask(t.Context(), Request{Messages: []rollout.Message{rollout.User("?").WithPicture(rollout.Picture{})}})
	require.ErrorContains(t, err, "without its bytes")
	assert.Equal(t, blame.Job, blame.Of(err))
}

func TestCheckPicturesRefusesAModelForText(t *testing.T) {
	require.NoError(t, clientOf(t, Config{}, func(string) (int, string) { return 200, hello }).CheckPictures(t.Context()))
	forText := clientOf(t, Config{}, func(r string) (int, string) {
		if gjson.Get(r, "messages.0.content.1.image_url").Exists() {
			return 400, `{"error": {"message": "m is not a multimodal model"}}`
		}
		return 200, hello
	})
	require.ErrorContains(t, forText.CheckPictures(t.Context()), "not a multimodal model")
}
