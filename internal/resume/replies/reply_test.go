package replies

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// long is a reply as from a large model on a server.
func long(n int) rollout.Completion {
	c := rollout.Completion{
		LogprobMode: rollout.LogprobsRaw, Finish: rollout.FinishStop, Matched: 151645, Exact: true, CachedTokens: 512,
		Versions: []rollout.VersionSpan{{Version: "Qwen/Qwen3-8B@step-120", End: n}}, Server: "http://127.0.0.1:8000",
		Started: time.Unix(1_800_000_000, 123_456_789), Latency: 1234567 * time.Microsecond,
	}
	for i := range n {
		c.Tokens = append(c.Tokens, rollout.TokenID(i*7919%151936))
		c.Logprobs = append(c.Logprobs, -float32(i%100)/37)
	}
	return c
}

func TestRepliesKeepEverything(t *testing.T) {
	unknown := rollout.Completion{Tokens: []rollout.TokenID{1}, Matched: -1, CachedTokens: -1, Versions: []rollout.VersionSpan{}, Started: time.Unix(0, 1)}
	strange := long(2)
	strange.Logprobs = []float32{float32(math.Inf(-1)), 0}
	strange.Tokens = []rollout.TokenID{math.MaxInt32, -5}
	arrays := long(2)
	arrays.Arrays = rollout.Arrays{
		rollout.SetArray("sets", 7, [][]rollout.TokenID{{1, 2}, {3}}),
		{Name: "rows", Start: 6, Type: rollout.Uint8, Shape: []int{2, 1}, Data: []byte{1, 2, 3, 4}, Prompt: true},
	}
	for name, want := range map[string]rollout.Completion{"long": long(300), "arrays": arrays, "no logprobs": unknown, "strange numbers": strange} {
		t.Run(name, func(t *testing.T) {
			got, ok := decodeReply(appendReply(nil, want))
			require.True(t, ok)
			require.Equal(t, want, got)
		})
	}
}

func TestATokenTakesAboutSevenBytes(t *testing.T) {
	frame := appendFrame(nil, kindReply, name{}, appendReply(nil, long(300)))
	require.Less(t, float64(len(frame))/300, 7.5)
}

// Any payload can be decoded. If it is valid, the reply can be written again.
func FuzzReply(f *testing.F) {
	f.Add(appendReply(nil, long(3)))
	f.Add(appendReply(nil, rollout.Completion{}))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, ok := decodeReply(b)
		if !ok {
			return
		}
		again, ok := decodeReply(appendReply(nil, c))
		require.True(t, ok)
		require.Equal(t, len(c.Tokens), len(again.Tokens))
		require.Equal(t, appendReply(nil, c), appendReply(nil, again))
	})
}
