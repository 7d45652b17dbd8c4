package starts

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/content"
	"focus/internal/turn/picture/picturetest"
	"focus/rollout"
)

func TestAConversationOfARunKeepsItsPictures(t *testing.T) {
	e, err := Open(t.Context(), Config{From: "../../../../dataset/testdata/v5"}, "")
	require.NoError(t, err)
	solved, err := e.Of("task-h")
	require.NoError(t, err)
	require.Equal(t, "Süß: <>what is this?", solved.Messages[0].TextWith("<>"))
	for i, colour := range map[int]string{0: "red", 2: "green"} {
		want, err := os.ReadFile("../../../../dataset/testdata/pictures/" + colour + ".png")
		require.NoError(t, err)
		require.Len(t, solved.Messages[i].Pictures, 1)
		got, err := solved.Messages[i].Pictures[0].Bytes()
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

// exportWith opens an export whose one row has a picture of the user, one of a tool, and one more of the user.
func exportWith(t *testing.T, images ...string) (*Earlier, error) {
	column, err := json.Marshal(images)
	require.NoError(t, err)
	row := fmt.Sprintf(`{"task_id": "a", "images": %s, "messages": [`+
		`{"role": "user", "content": [{"type": "text", "text": "Süß"}, {"type": "image"}, {"type": "text", "text": "?"}]},`+
		`{"role": "assistant", "content": [{"type": "text", "text": ""}], "tool_calls": [{"function": {"name": "f", "arguments": {"b":"<","a":1}}}]},`+
		`{"role": "tool", "content": [{"type": "image", "image": %q}]},`+
		`{"role": "user", "content": [{"type": "image"}]}]}`, column, dataURL(t, 3))
	path := filepath.Join(t.TempDir(), "export.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(row), 0o600))
	return Open(t.Context(), Config{From: path}, "")
}

func dataURL(t *testing.T, seed int) string {
	return "data:image/png;base64," + base64.StdEncoding.EncodeToString(picturetest.PNG(t, 8, 8, seed))
}

func TestAConversationOfAnExportKeepsItsPictures(t *testing.T) {
	one, two := dataURL(t, 1), dataURL(t, 2)
	e, err := exportWith(t, one, two)
	require.NoError(t, err)
	solved, err := e.Of("a")
	require.NoError(t, err)
	require.Equal(t, "Süß<>?", solved.Messages[0].TextWith("<>"))
	require.Equal(t, `{"b":"<","a":1}`, string(solved.Messages[1].ToolCalls[0].Arguments))
	want := []rollout.Picture{picturetest.New(t, 8, 8, 1), picturetest.New(t, 8, 8, 3), picturetest.New(t, 8, 8, 2)}
	require.Equal(t, want, content.Pictures(solved.Messages))

	swapped, err := exportWith(t, two, one)
	require.NoError(t, err)
	require.NotEqual(t, e.Hash(), swapped.Hash())

	for want, images := range map[string][]string{"has no entry for a part": {one}, "has more entries": {one, two, one}, "not a picture": {one, "AAAA"}} {
		_, err := exportWith(t, images...)
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, "row 1 of ")
	}
}
