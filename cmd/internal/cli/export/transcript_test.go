package export

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestSegmentsKeepTheOpenerOfTheirPrompt(t *testing.T) {
	const header = "<|im_start|>user\nReason in <think><|im_end|>\n<|im_start|>assistant\n"
	for end, want := range map[string]string{
		"":                        "",
		"<think>\n":               "<think>\n",
		"<think>\nFirst, ":        "<think>\nFirst, ",
		"[THINK]":                 "[THINK]",
		"<think>\n\n</think>\n\n": "",
		"<|START_THINKING|>":      "<|START_THINKING|>",
		"<|END_THINKING|>":        "",
	} {
		prompt := scripted.Encode(header + end)
		row := &dataset.Sample{TokenIDs: append(prompt, scripted.Encode("abcd")...)}
		part := func(from int) segment { return segment{dataset.TurnInfo{At: len(prompt) + from, N: 2}, row} }
		text := transcript{edges: map[int32][]byte{}}
		r := spoken{reply{segments: []segment{part(0), part(2)}}, rollout.Message{}}
		require.NoError(t, text.addReply(r, scripted.Bytes{}))
		require.Equal(t, want+"abcd", string(text.edges[0]), "%q", end)
	}
}
