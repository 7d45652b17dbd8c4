package parser_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// template is a chat template for tests. write returns the text of a call; nil if the
// template cannot write calls.
type template struct {
	write     func(rollout.ToolCall) string
	err       error
	knows     []string
	describes bool
}

func (t template) DescribesCalls() bool { return t.describes }

func (template) Reasoning() (open, closing string, err error) { return "", "", nil }

func (t template) Knows(marker string) bool {
	return slices.Contains(t.knows, strings.TrimSpace(marker))
}

func (t template) Sample(messages []rollout.Message, _ []rollout.ToolSchema) (policy.Written, error) {
	if t.write == nil || t.err != nil {
		return policy.Written{Guessed: true}, t.err
	}
	m := messages[len(messages)-1]
	text := m.Content
	for _, c := range m.ToolCalls {
		text += t.write(c)
	}
	return policy.Written{Text: text, End: "<|im_end|>"}, nil
}

func TestDetect(t *testing.T) {
	tagged := func(c rollout.ToolCall) string {
		return "<tool_call>\n{\"name\": \"" + c.Name + "\", \"arguments\": " + string(c.Arguments) + "}\n</tool_call>"
	}
	hermes := []string{"<tool_call>", "</tool_call>"}
	for name, c := range map[string]struct {
		template template
		want     string
		err      string
	}{
		"written by the template":          {template: template{write: tagged, knows: hermes}, want: "hermes"},
		"described in the prompt by focus": {template: template{describes: true}, want: "hermes"},
		"by the added tokens":              {template: template{knows: []string{"<longcat_tool_call>", "</longcat_tool_call>"}}, want: "longcat"},
		"added tokens of two":              {template: template{knows: append(hermes, "<longcat_tool_call>", "</longcat_tool_call>")}, err: "several parsers fit this chat template: name one with `parser:`, of hermes, longcat"},
		"a form that no dialect has":       {template: template{write: func(c rollout.ToolCall) string { return "!" + c.Name + string(c.Arguments) }}, err: "no parser reads the tool calls"},
		"no form and no tokens":            {err: "set `tools: text` in `policy`. Then focus describes the tools to the model, and reads its calls with `parser: hermes`"},
		"a template that refuses calls":    {template: template{err: errors.New("no calls here")}, err: "no calls here"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := parser.Detect(c.template)
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.want, got.Name)
		})
	}
}

// Leniencies are refused, and not ignored, if the parser that was found reads no tool
// calls.
func TestLeniencyWithoutTools(t *testing.T) {
	lenient := parser.Auto(func(p parser.Parser) (parser.Parser, error) { return parser.Accept(p, parser.DuplicateKeys) })
	known := template{describes: true}
	_, name, err := parser.Choose(lenient, known, true)
	require.NoError(t, err)
	require.Equal(t, "hermes", name)
	for _, w := range []policy.Template{known, template{}, nil} {
		_, _, err = parser.Choose(lenient, w, false)
		require.ErrorContains(t, err, "reads no tool calls, so it cannot accept duplicate_keys")
	}
	_, err = parser.Configured(lenient, parser.TokenChunk())
	require.ErrorContains(t, err, "cannot accept")
}
