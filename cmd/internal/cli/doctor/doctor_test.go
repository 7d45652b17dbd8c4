package doctor_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/internal/testkit/goldens"
	"focus/parser"
	"focus/policy/tinylm"
)

func TestBundledModelPlays(t *testing.T) {
	r, err := doctor.Examine(t.Context(), tinylm.Bundled(), doctor.Options{})
	require.NoError(t, err)
	require.Equal(t, "plays", r.Verdict(), r.FirstProblem())
	require.Equal(t, "hermes", r.Dialect)
}

// examine tests a golden chat template, or the text of another one.
func examine(t *testing.T, template string, o doctor.Options) doctor.Report {
	t.Helper()
	if strings.HasSuffix(template, ".jinja") {
		text, err := os.ReadFile(goldens.Path(t, "chat", "templates", template))
		require.NoError(t, err)
		template = string(text)
	}
	r, err := doctor.Examine(t.Context(), folder(t, template), o)
	require.NoError(t, err)
	return r
}

const chatml = "{% if tools %}{{ tools | tojson }}{% endif %}{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}" +
	"{% for c in m.tool_calls or [] %}<tool_call>\n{{ c.function | tojson }}\n</tool_call>{% endfor %}<|im_end|>\n{% endfor %}" +
	"{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"

// The test finds a wrong parser, and a chat template that renders the history incorrectly.
func TestProblemsAreFound(t *testing.T) {
	r := examine(t, chatml, doctor.Options{})
	require.Equal(t, "plays", r.Verdict(), r.FirstProblem())
	require.Equal(t, "hermes", r.Dialect)

	glm, _ := parser.Named("glm")
	r = examine(t, chatml, doctor.Options{Parser: glm})
	require.Equal(t, "does not play", r.Verdict())
	require.Contains(t, r.FirstProblem(), "tool calls")

	r = examine(t, "{{ raise_exception('no') }}", doctor.Options{})
	require.Contains(t, r.Problem, "no")
}

// Formats that no golden template has.
func TestOtherFormats(t *testing.T) {
	for name, c := range map[string]struct{ template, dialect string }{
		"results in the reply's own turn": {dialect: "apertus", template: `{% if tools %}<|system_start|>{{ tools | tojson }}<|system_end|>{% endif %}` +
			`{% set ns = namespace(open=false) %}{% for m in messages %}` +
			`{% if m.role == 'assistant' %}{% if not ns.open %}<|assistant_start|>{% endif %}{{ m.content }}` +
			`{% if m.tool_calls %}<|tools_prefix|>[{% for c in m.tool_calls %}{"{{ c.function.name }}": {{ c.function.arguments | tojson }}}{% if not loop.last %}, {% endif %}{% endfor %}]<|tools_suffix|>{% set ns.open = true %}` +
			`{% else %}<|assistant_end|>{% set ns.open = false %}{% endif %}` +
			`{% elif m.role == 'tool' %}[{{ m.content }}]` +
			`{% else %}{% if ns.open %}<|assistant_end|>{% set ns.open = false %}{% endif %}<|{{ m.role }}_start|>{{ m.content }}<|{{ m.role }}_end|>{% endif %}{% endfor %}` +
			`{% if add_generation_prompt and not ns.open %}<|assistant_start|>{% endif %}`},
		"a function tag with JSON in it": {dialect: "functionary_v31", template: `{% if tools %}{{ tools | tojson }}{% endif %}` +
			`{% for m in messages %}<|start_header_id|>{{ 'ipython' if m.role == 'tool' else m.role }}<|end_header_id|>\n\n{{ m.content }}` +
			`{% for c in m.tool_calls or [] %}<function={{ c.function.name }}>{{ c.function.arguments | tojson }}</function>{% endfor %}{{ '<|eom_id|>' if m.tool_calls else '<|eot_id|>' }}{% endfor %}` +
			`{% if add_generation_prompt %}<|start_header_id|>assistant<|end_header_id|>\n\n{% endif %}`},
	} {
		t.Run(name, func(t *testing.T) {
			r := examine(t, strings.ReplaceAll(c.template, `\n`, "\n"), doctor.Options{})
			require.Equal(t, "plays", r.Verdict(), r.FirstProblem())
			require.Equal(t, c.dialect, r.Dialect)
		})
	}
}

// A chat template that changes earlier replies can be used. The report says when a new training row
// starts.
func TestRewrittenHistoryIsReported(t *testing.T) {
	for template, want := range map[string]string{
		"llamacpp__deepseek-ai-DeepSeek-R1-Distill-Llama-8B.jinja": "a tool result (earlier reasoning is left out)",
		"llamacpp__Qwen-Qwen3-0.6B.jinja":                          "a user message (earlier reasoning is left out)",
		"llamacpp__Qwen-Qwen2.5-7B-Instruct.jinja":                 "",
	} {
		t.Run(template, func(t *testing.T) {
			r := examine(t, template, doctor.Options{})
			require.True(t, r.Plays(), r.FirstProblem())
			var said strings.Builder
			for _, rw := range r.Rewrites {
				said.WriteString(rw.When() + "\n")
			}
			require.Contains(t, said.String(), want)
			require.Equal(t, want == "", len(r.Rewrites) == 0, said.String())
		})
	}
}
