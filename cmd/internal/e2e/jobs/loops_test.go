package jobs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLoopsAreToldAndCut(t *testing.T) {
	script := jobFile(t, `[{turns: [["`+strings.Repeat("again ", 100)+`"]]}]`)
	file := jobFile(t, `{tasks: {count: 1}, env: calculator, search: {kind: group, size: 2}, agent: {max_steps: 1, max_tokens: 512, final_answer: false},
  policy: {kind: scripted, path: "`+script+`"}}`)
	whole := newDir(t)
	code, out, errs := focus(t, "run", file, "--out", whole)
	require.Zero(t, code, errs)
	require.Contains(t, out, "2 of the truncated replies, with 1024 tokens, ended in an exact repetition; agent.max_repeated_tokens can end them earlier")
	require.Contains(t, out, "have a reply that reached a token limit\n")
	require.Contains(t, errs, "more tokens do not help")

	cut := newDir(t)
	code, out, errs = focus(t, "run", file, "--out", cut, "--reuse", whole, "--set", "agent.max_repeated_tokens=60")
	require.Zero(t, code, errs)
	require.Contains(t, out, "with 120 tokens, ended in an exact repetition; agent.max_repeated_tokens has ended 2 of them")
	require.Contains(t, out, "have a reply that reached a token limit or was ended in a loop\n")
	require.Contains(t, out, "and 0 from the model")
	require.False(t, samplesIn(t, whole)[0].Info.Turns[0].Looped)
	require.True(t, samplesIn(t, cut)[0].Info.Turns[0].Looped)

	code, _, errs = focus(t, "run", file, "--out", newDir(t), "--set", "agent.max_repeated_tokens=4")
	require.NotZero(t, code)
	require.Contains(t, errs, "agent.max_repeated_tokens: 4 is less than 16")
}
