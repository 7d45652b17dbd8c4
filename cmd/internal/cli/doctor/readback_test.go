package doctor_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/internal/batch/readback"
	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
	"focus/parser"
	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

func textOf(t testing.TB, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}

func modelOf(t testing.TB, template string) readback.Model {
	t.Helper()
	chat, err := render.LoadFS(folder(t, template), render.Options{Date: "2026-01-31"})
	require.NoError(t, err)
	return readback.Model{Can: chat.Abilities()}
}

// misreading returns what a job without the key `parser` finds. A job that has no parser does not get so far.
func misreading(m readback.Model) *readback.Misreading {
	m, err := m.With(nil)
	if err != nil {
		return nil
	}
	return m.Check()
}

// Each of these templates writes the marker itself, as its text shows. Only Kimi K3 is among those that work, and it
// does so with thinking.
func TestOnlyTheseStoredTemplatesAreMisread(t *testing.T) {
	slowtest.Mark(t)
	want := map[string]string{
		"hfjs__meetkai_functionary-medium-v2.2.jinja":     "all\n<|content|>An owl is a bird.",
		"llamacpp__meetkai-functionary-medium-v3.2.jinja": "all\nAn owl is a bird.",
		"trl__cohere2.jinja":                              "An owl is a bird.<|END_RESPONSE|>",
	}
	files, err := filepath.Glob(filepath.Join(goldens.Path(t, "chat", "templates"), "*.jinja"))
	require.NoError(t, err)
	got := map[string]string{}
	for _, f := range files {
		text := textOf(t, f)
		variants := map[string]string{"": text}
		if strings.Contains(text, "enable_thinking") {
			variants[" without thinking"] = "{% set enable_thinking = false %}" + text
		}
		for name, template := range variants {
			m := modelOf(t, template)
			for _, m.Tools = range [][]rollout.ToolSchema{nil, {policy.LookUp}} {
				if bad := misreading(m); bad != nil {
					got[filepath.Base(f)+name] = bad.Got
				}
			}
		}
	}
	assert.Equal(t, want, got)
}

func TestModelsWithoutADialectAreCaught(t *testing.T) {
	for name, want := range map[string]string{
		"inkling":      "<|content_text|>An owl is a bird.<|end_message|>",
		"muse_glimmer": "to=user<|message|>An owl is a bird.",
		"muse_spark":   "to=user<|message|>An owl is a bird.",
	} {
		t.Run(name, func(t *testing.T) {
			m, err := modelOf(t, published(t, name+".jinja")).With(nil)
			require.NoError(t, err)
			bad := m.Check()
			require.NotNil(t, bad)
			assert.Equal(t, want, bad.Got)
			assert.Contains(t, m.Advice(bad), "policy.response_template")
		})
	}
}

func TestReadBack(t *testing.T) {
	template := func(reply, prompt string) string {
		return "{% for m in messages %}<|im_start|>{{ m.role }}\n{% if m.role == 'assistant' %}" + reply + "{% else %}{{ m.content }}{% endif %}<|im_end|>\n{% endfor %}" +
			"{% if add_generation_prompt %}<|im_start|>assistant\n" + prompt + "{% endif %}"
	}
	const thinks = "{% if m.reasoning_content %}<think>{{ m.reasoning_content }}</think>{% endif %}"
	other, err := parser.WithReasoning(parser.Text(), "<a>", "</a>")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		reply, prompt string
		parser        parser.Parser
		stop          []string
		got, advice   string
	}{
		"plain":                           {reply: thinks + "{{ m.content }}"},
		"the prompt opens the reasoning":  {reply: "{{ m.content }}", prompt: "<think>"},
		"the prompt closes the reasoning": {reply: thinks + "{{ m.content }}", prompt: "<think></think>"},
		"only with reasoning":             {reply: thinks + "{{ m.content }}", parser: other, got: "<think>" + readback.Thought + "</think>" + readback.Answer, advice: "Remove `parser`"},
		"only without reasoning":          {reply: thinks + "{% if not m.reasoning_content %}~{% endif %}{{ m.content }}", got: "~" + readback.Answer, advice: "response_template"},
		"after an opened reasoning":       {reply: "</think>~{{ m.content }}", prompt: "<think>", got: "~" + readback.Answer, advice: "response_template"},
		"an end after another beginning":  {reply: "{{ m.content }}~", prompt: "Answer:", got: readback.Answer + "~", advice: "response_template"},
		"a stop string before the marker": {reply: "{{ m.content }}\n~", stop: []string{"x", "\n"}},
		"a stop string that stays":        {reply: "{{ m.content }}~!", stop: []string{"~"}, got: readback.Answer + "~", advice: "response_template"},
		"another dialect reads it":        {reply: "{{ m.content }}<|END_RESPONSE|>", got: readback.Answer + "<|END_RESPONSE|>", advice: "Set `parser: cohere`"},
	} {
		t.Run(name, func(t *testing.T) {
			m := modelOf(t, template(c.reply, c.prompt))
			m.Stop = c.stop
			m, err := m.With(c.parser)
			require.NoError(t, err)
			bad := m.Check()
			if c.got == "" {
				require.Nil(t, bad)
				return
			}
			require.NotNil(t, bad)
			assert.Equal(t, c.got, bad.Got)
			assert.Contains(t, m.Advice(bad), c.advice)
		})
	}
}

func TestTheDoctorReadsAnAnswerWithoutReasoning(t *testing.T) {
	const reply = "{% if m.reasoning_content %}<think>{{ m.reasoning_content }}</think>{% elif m.role == 'assistant' and not m.tool_calls %}~{% endif %}{{ m.content }}"
	r := examine(t, strings.Replace(chatml, "{{ m.content }}", reply, 1), doctor.Options{})
	require.False(t, r.Plays())
	assert.Contains(t, r.FirstProblem(), `is read as "~An owl is a bird."`)
}

func TestDeepSeekV41Plays(t *testing.T) {
	for _, name := range []string{"deepseekv4_1_flash", "deepseekv4_1_flash_1017"} {
		t.Run(name, func(t *testing.T) {
			template := published(t, name+".jinja")
			r := examine(t, template, doctor.Options{})
			require.Equal(t, "plays", r.Verdict(), r.FirstProblem())
			require.Equal(t, "deepseek_v41", r.Dialect)
			assert.Contains(t, strings.Join(r.Notes, " "), "refuses a message that contains <｜deepseek_image｜>")

			// The test of SGLang's DeepSeekV41Detector has the same kinds of values: a string that looks like JSON stays a string.
			const arguments = `{"word": "{\"b\": 5}", "count": 7, "more": [0, false, null]}`
			m := modelOf(t, template)
			m.Tools = []rollout.ToolSchema{policy.LookUp}
			m, err := m.With(nil)
			require.NoError(t, err)
			said := rollout.Message{Role: rollout.RoleAssistant, Reasoning: "Why.", Content: "So.", ToolCalls: []rollout.ToolCall{{Name: "look_up", Arguments: []byte(arguments)}}}
			w, err := m.Can.Template.Sample([]rollout.Message{rollout.User("Hello"), said}, m.Tools)
			require.NoError(t, err)
			reply := parser.Finished(w.Text, w.End)
			reply.Thinking = parser.Thinks(m.Parser, w.Prompt)
			got := m.Parser.Parse(reply).Message
			require.Len(t, got.ToolCalls, 1)
			assert.JSONEq(t, arguments, string(got.ToolCalls[0].Arguments))
			assert.Equal(t, []string{"Why.", "So."}, []string{got.Reasoning, got.Content})
		})
	}
}

func TestInfinityInTheFilesOfAModel(t *testing.T) {
	dir := folder(t, chatml)
	dir["config.json"] = &fstest.MapFile{Data: []byte(`{"time_step_limit": [0.0, Infinity], "model_type": "mamba2"}`)}
	dir["generation_config.json"] = &fstest.MapFile{Data: []byte(`{"bias": -Infinity, "eos_token_id": 256}`)}
	dir["tokenizer_config.json"] = &fstest.MapFile{Data: []byte(`{"model_max_length": NaN, "eos_token": "</s>"}`)}
	r, err := doctor.Examine(t.Context(), dir, doctor.Options{})
	require.NoError(t, err)
	assert.Equal(t, "mamba2", r.Family)
	assert.Subset(t, r.Stops, []string{"<s>", "</s>"})
}

func TestADamagedConfigIsNamed(t *testing.T) {
	dir := folder(t, chatml)
	dir["config.json"] = &fstest.MapFile{Data: []byte(`{"model_type": "llama",`)}
	r, err := doctor.Examine(t.Context(), dir, doctor.Options{})
	require.NoError(t, err)
	assert.Contains(t, r.Warnings, "config.json cannot be read: unexpected end of JSON input")

	delete(dir, "config.json")
	r, err = doctor.Examine(t.Context(), dir, doctor.Options{})
	require.NoError(t, err)
	assert.Empty(t, r.Warnings)
}

// BenchmarkReadBack is what the check adds to the start of a job.
func BenchmarkReadBack(b *testing.B) {
	m := modelOf(b, textOf(b, goldens.Path(b, "chat", "templates", "llamacpp__Qwen-Qwen3-0.6B.jinja")))
	for b.Loop() {
		require.Nil(b, misreading(m))
	}
}
