package starts

import (
	"os"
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
