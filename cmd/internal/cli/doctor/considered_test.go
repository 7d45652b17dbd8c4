package doctor_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/internal/testkit/slowtest"
	"focus/parser"
	"focus/policy/render"
)

// unusual is a chat template with Hermes calls and other markers around the reasoning. %OPEN% is the
// end of the prompt.
const unusual = "{% if tools %}<|im_start|>system\n{{ tools | tojson }}<|im_end|>\n{% endif %}" +
	"{% for m in messages %}<|im_start|>{{ m.role }}\n{% if m.reasoning_content %}<musing>{{ m.reasoning_content }}</musing>\n{% endif %}{{ m.content or '' }}" +
	"{% for c in m.tool_calls or [] %}\n<tool_call>\n{\"name\": \"{{ c.function.name }}\", \"arguments\": {{ c.function.arguments | tojson }}}\n</tool_call>{% endfor %}<|im_end|>\n{% endfor %}" +
	"{% if add_generation_prompt %}<|im_start|>assistant\n%OPEN%{% endif %}"

// A tool call inside the reasoning never runs, whatever the markers around the reasoning are.
func TestConsideredCalls(t *testing.T) {
	slowtest.Mark(t)
	for name, c := range map[string]struct {
		template string
		tools    render.Tools
	}{
		"other markers":                    {template: strings.ReplaceAll(unusual, "%OPEN%", "")},
		"other markers, as text":           {template: strings.ReplaceAll(unusual, "%OPEN%", ""), tools: render.ToolsAsText},
		"opened by the prompt":             {template: strings.ReplaceAll(unusual, "%OPEN%", "<musing>")},
		"opened by the prompt, as text":    {template: strings.ReplaceAll(unusual, "%OPEN%", "<musing>"), tools: render.ToolsAsText},
		"named in the system message":      {template: "xinf__marco-o1.jinja", tools: render.ToolsAsText},
		"markers of the family, as text":   {template: "llamacpp__mistralai-Ministral-3-14B-Reasoning-2512.jinja", tools: render.ToolsAsText},
		"a sentence and a marker, as text": {template: "llamacpp__Apriel-1.6-15b-Thinker-fixed.jinja", tools: render.ToolsAsText},
	} {
		t.Run(name, func(t *testing.T) {
			r := examine(t, c.template, doctor.Options{Render: render.Options{Tools: c.tools}})
			require.True(t, r.Plays(), r.FirstProblem())
			if c.tools == "" {
				require.Equal(t, "plays", r.Verdict())
			}
			names := ""
			for _, g := range r.Games {
				names += g.Name + "\n"
			}
			require.Contains(t, names, "a tool call inside the reasoning")
		})
	}
}

// A model is refused if it is not known where its reasoning ends.
func TestUnknownReasoningIsRefused(t *testing.T) {
	template := strings.ReplaceAll(strings.ReplaceAll(unusual, "<musing>{{ m.reasoning_content }}</musing>", ""), "%OPEN%", "<musing>")
	r := examine(t, template, doctor.Options{})
	require.Contains(t, r.Problem, "begins each reply inside a block that <musing> opens")
	require.Contains(t, r.Problem, "set `reasoning` under `parser:`")

	chat, err := render.LoadFS(folder(t, template), render.Options{})
	require.NoError(t, err)
	p, err := parser.WithReasoning(parser.Hermes(), "<musing>", "</musing>")
	require.NoError(t, err)
	p, err = parser.Fit(p, chat)
	require.NoError(t, err)
	require.True(t, parser.Thinks(p, "<|im_start|>assistant\n<musing>"))
}

// A parser that the job names also gets the markers.
func TestNamedParserKnowsTheReasoning(t *testing.T) {
	chat, err := render.LoadFS(folder(t, strings.ReplaceAll(unusual, "%OPEN%", "")), render.Options{})
	require.NoError(t, err)
	xml, _ := parser.Named("qwen3_xml")
	for _, p := range []parser.Parser{parser.Hermes(), struct{ parser.Parser }{parser.Hermes()}, xml.New(), parser.Text()} {
		p, err := parser.Fit(p, chat)
		require.NoError(t, err)
		got := p.Parse(parser.Finished("<musing>Is it <tool_call>1</tool_call>?</musing>\nYes.", "<|im_end|>"))
		require.Equal(t, "Is it <tool_call>1</tool_call>?", got.Message.Reasoning)
		require.Equal(t, "Yes.", strings.TrimSpace(got.Message.Content))
	}
}
