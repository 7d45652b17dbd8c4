package parser_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/parser"
)

func TestContentIsTrimmedUnlessItIsIndented(t *testing.T) {
	const call = "<tool_call>\n{\"name\": \"f\", \"arguments\": {}}\n</tool_call>"
	for _, c := range []struct{ name, text, want, withBlanks string }{
		{"a line break", "Lima\n", "Lima", "Lima\n"},
		{"one space", " Lima", "Lima", " Lima"},
		{"a first line of only spaces", "  \nLima", "Lima", "  \nLima"},
		{"only blanks", "\n  ", "", "\n  "},
		{"an indented second line", "a\n  b\n", "a\n  b", "a\n  b\n"},
		{"around calls", " a \n\n" + call + "\n\tb\n", "a\nb", " a \n\tb\n"},
		{"between calls", "<think>b</think> \n" + call + " \n " + call + "\n", "", ""},
		{"a malformed call", " a<tool_call>{\n", "a<tool_call>{", " a<tool_call>{\n"},
		{"indented", "\n    a\n\n", "\n    a\n\n", "\n    a\n\n"},
		{"indented by a tab", "\ta\n", "\ta\n", "\ta\n"},
		{"indented after reasoning", "<think>\nb\n</think>\n\n    a\n", "    a\n", "    a\n"},
		{"indented around calls", "  a \n\n" + call + "\n\tb\n", "  a \n\tb\n", "  a \n\tb\n"},
		{"indented with a malformed call", "<think>b</think>\n  a<tool_call>{\n", "  a<tool_call>{\n", "  a<tool_call>{\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			reply := parser.Finished(c.text, "<|im_end|>")
			require.Equal(t, c.want, parser.Hermes().Parse(reply).Message.Content)
			reply.KeepBlanks = true
			require.Equal(t, c.withBlanks, parser.Hermes().Parse(reply).Message.Content)
		})
	}
}
