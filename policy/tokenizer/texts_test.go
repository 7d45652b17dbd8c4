package tokenizer

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestAppendBytesWritesOnlyItsResult(t *testing.T) {
	texts, vocab := map[int32]string{}, map[string]int32{}
	for id := range int32(20) {
		texts[id] = strings.Repeat(string('a'+id), int(id)+1)
		vocab[texts[id]] = id
	}
	file, err := json.Marshal(map[string]any{"model": map[string]any{"type": "BPE", "vocab": vocab, "merges": []string{}}})
	require.NoError(t, err)
	tok, err := Parse(file)
	require.NoError(t, err)
	rapid.Check(t, func(t *rapid.T) {
		ids := rapid.SliceOf(rapid.Int32Range(-1, 21)).Draw(t, "ids")
		want, ends := "", []int{}
		for _, id := range ids {
			want += texts[id]
			ends = append(ends, len(want))
		}
		require.Equal(t, want, string(tok.AppendBytes(nil, ids)))
		require.Equal(t, ends, tok.OffsetsEnd(ids))
		room := bytes.Repeat([]byte("."), 1+len(want)+20)
		tok.AppendBytes(room[:1], ids)
		require.Equal(t, "."+want+strings.Repeat(".", 20), string(room))
	})
}
