package openenv_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/openenv"
	"focus/internal/testkit/openenvtest"
	"focus/internal/turn/content"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

func TestPicturesOfObservationsAndResults(t *testing.T) {
	file := func(seed int) string { return base64.StdEncoding.EncodeToString(picturetest.PNG(t, 4, 4, seed)) }
	shown := func(seed int) string { return "[picture " + picturetest.New(t, 4, 4, seed).SHA256 + "]" }
	two := fmt.Sprintf(`fields "url":"/9j/","screen":%q,"map":"data:image/png;base64,%s","lives":3`, file(1), file(2))
	blocks := fmt.Sprintf(`fields "tool_name":"say","result":{"content":[{"type":"image","data":%q,"mimeType":"image/png"},`+
		`{"type":"text","text":"a"},{"type":"resource","resource":{"blob":%q}},{"type":"audio"}]}`, file(1), file(2))
	for _, c := range []struct {
		field  string
		action rollout.Action
		want   string
	}{
		{"", rollout.Text{Content: two}, `{"url":"/9j/","lives":3}` + "\nmap: " + shown(2) + "\nscreen: " + shown(1)},
		{"screen", rollout.Text{Content: two}, shown(1)},
		{"", say(blocks), shown(1) + "\na\n" + shown(2) + "\n[audio]"},
	} {
		_, tools := c.action.(rollout.Calls)
		e := open(t, &openenvtest.Server{Tools: tools, First: fmt.Sprintf(`"screen":%q`, file(2))}, openenv.Config{Observation: c.field})
		require.NoError(t, e.Abilities().UsePictures(t.Context(), func(context.Context) error { return nil }))
		start := begin(t, e)
		assert.Contains(t, content.Comparable(start.Messages[0]), shown(2))
		assert.Equal(t, c.want, content.Comparable(step(t, e, start.Session, c.action).Observations[0]))
	}
}
