package starts

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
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

func TestAnExportWithPicturesIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "export.jsonl")
	const rows = `{"task_id": "a", "messages": [{"role": "user", "content": [{"type": "text", "text": "image"}]}]}
{"task_id": "b", "messages": [{"role": "system", "content": "s"}, {"role": "user", "content": [{"type": "image"}]}]}`
	require.NoError(t, os.WriteFile(path, []byte(rows), 0o600))
	_, err := Open(t.Context(), Config{From: path}, "")
	require.ErrorContains(t, err, "row 2 of "+path+" has pictures")
}
