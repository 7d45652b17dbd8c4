package parser

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// With thinking off, the chat template ends the prompt with the tag that opens the response.
func TestKimiK3ReadsAResponseThatThePromptHasOpened(t *testing.T) {
	const (
		closed = "<|close|>response<|sep|>"
		call   = `<|open|>tools<|sep|><|open|>call tool="f" index="1"<|sep|><|close|>call<|sep|><|close|>tools<|sep|>`
		end    = "<|close|>message<|sep|>"
	)
	answer := kimiK3().Parse(Finished("7"+closed+end, "<|end_of_msg|>"))
	assert.Equal(t, rollout.Text{Content: "7"}, answer.Action)

	calls := kimiK3().Parse(Finished(closed+call+end, "<|end_of_msg|>"))
	require.Len(t, calls.Message.ToolCalls, 1)
	assert.Equal(t, "f", calls.Message.ToolCalls[0].Name)
	assert.Empty(t, calls.Message.Content)
}
