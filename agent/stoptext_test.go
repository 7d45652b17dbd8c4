package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/parser"
	"focus/rollout"
)

func TestAStopTextInsideAnID(t *testing.T) {
	ids := []rollout.TokenID{10, 11, 12, 13}
	out := &Taken{Turn: rollout.NewTurn(rollout.NewTokens(1), rollout.Completion{
		Tokens: ids, Logprobs: []float32{-1, -2, -3, -4}, Versions: []rollout.VersionSpan{{Version: "a", End: 2}, {Version: "b", Start: 2, End: 4}},
	})}
	reply := parser.Reply{Tokens: ids, Text: "f(" + ")</" + "code" + ">", Ends: []int{2, 5, 9, 10}, Matched: -1}
	(&Agent{cfg: Config{Parser: parser.Text()}}).cutAtStop(out, &reply, []string{">", "</code>"})
	require.Equal(t, "f()", reply.Text)
	require.Equal(t, Taken{Turn: out.Turn, Stop: "</code>", Rest: ")", Dropped: 3}, *out)
	require.Equal(t, ids[:1], out.Turn.Sampled())
	require.Equal(t, []float32{-1}, out.Turn.Logprobs)
	require.Equal(t, []rollout.VersionSpan{{Version: "a", End: 1}}, out.Turn.Versions)
}
