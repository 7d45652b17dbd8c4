package parser_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/parser"
)

func TestContentKeepsItsBlanks(t *testing.T) {
	const call = "<tool_call>\n{\"name\": \"f\", \"arguments\": {}}\n</tool_call>"
	for _, c := range []struct{ name, text, want string }{
		{"a reply of only text", "\n    a\n\n", "\n    a\n\n"},
		{"after reasoning", "<think>\nb\n</think>\n\n    a\n", "    a\n"},
		{"around calls", "  a \n\n" + call + "\n\tb\n", "  a \n\tb\n"},
		{"between calls", "<think>b</think> \n" + call + " \n " + call + "\n", ""},
		{"a reply with a malformed call", "<think>b</think>\n  a<tool_call>{\n", "  a<tool_call>{\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.want, parser.Hermes().Parse(parser.Finished(c.text, "<|im_end|>")).Message.Content)
		})
	}
}
