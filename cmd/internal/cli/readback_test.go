package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
)

// changedModel copies the bundled model, and changes the text of one file.
func changedModel(t *testing.T, file string, change func(string) string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "model")
	require.NoError(t, os.CopyFS(dir, os.DirFS(modelDir)))
	text, err := os.ReadFile(filepath.Join(dir, file))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(change(string(text))), 0o600))
	return dir
}

// tinyJob returns a job with one short rollout of a model.
func tinyJob(t *testing.T, model string) string {
	t.Helper()
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "3+4", "answer": "7"}`)
	return jobFile(t, "{tasks: "+tasks+", policy: {kind: tinylm, model: "+model+"}, reward: exact, search: {size: 1}, agent: {max_tokens: 2}}")
}

// markedJob is a tinyJob whose model ends each answer with a marker that no parser knows, unless `plain` is set.
func markedJob(t *testing.T) string {
	t.Helper()
	return tinyJob(t, changedModel(t, "chat_template.jinja", func(string) string {
		return "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}{% if m.role == 'assistant' and not plain %}[over]{% endif %}<|im_end|>\n{% endfor %}" +
			"{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
	}))
}

func isMisread(w notice.Warning) bool { return w.Code == notice.AnswerMisread }

func TestAMisreadAnswerStopsTheJobBeforeItSamples(t *testing.T) {
	file := markedJob(t)
	for set, stops := range map[string]bool{
		"reward=exact":                              true,
		"reward=number":                             true,
		"parser=hermes":                             true,
		"context={kind: segments, tokens: 2}":       true,
		`player={kind: program, command: ["true"]}`: true,
		"parser=token_chunk":                        false,
		"warnings={answer-misread: ignore}":         false,
		"tasks.chat_template_kwargs={plain: true}":  false,
	} {
		t.Run(set, func(t *testing.T) {
			out := newDir(t)
			if !stops {
				sum := ran(t, file, "--out", out, "--set", set)
				assert.False(t, slices.ContainsFunc(sum.Notices, isMisread), sum.Warnings)
				return
			}
			code, _, errs := focus(t, "run", file, "--out", out, "--set", set)
			assert.Equal(t, ExitRefused, code)
			assert.Contains(t, errs, `bird.[over]"`)
			assert.Contains(t, errs, "policy.response_template")
			assert.NoDirExists(t, out)
		})
	}
}

func TestAMisreadAnswerStopsAResumedRunToo(t *testing.T) {
	file := markedJob(t)
	first, out := newDir(t), t.TempDir()
	ran(t, file, "--out", first, "--set", "warnings={answer-misread: ignore}")

	// This is what a process leaves that dies before its first row.
	require.NoError(t, os.Rename(filepath.Join(first, rundir.RunName), filepath.Join(out, rundir.RunName)))
	code, _, errs := focus(t, "run", file, "--out", out, "--resume")
	assert.Equal(t, ExitRefused, code)
	assert.Contains(t, errs, "[answer-misread]")
}

func TestTheLocalEngineReadsInfinity(t *testing.T) {
	with := func(member string) string {
		return tinyJob(t, changedModel(t, "config.json", func(text string) string {
			return strings.TrimSuffix(strings.TrimSpace(text), "}") + ", " + member + "}"
		}))
	}
	ran(t, with(`"time_step_limit": [0.0, Infinity]`), "--out", newDir(t))
	code, _, errs := focus(t, "run", with(`"rms_norm_eps": NaN`), "--out", newDir(t))
	assert.Equal(t, ExitRefused, code)
	assert.Contains(t, errs, "rms_norm_eps")
}

func textsOf(sum job.Summary, code notice.Code) (texts string) {
	for _, w := range sum.Notices {
		if w.Code == code {
			texts += w.Text
		}
	}
	return texts
}

// thinkingJob has tools, and a model whose prompts end with "<think>". reply is how its history shows a content.
func thinkingJob(t *testing.T, reply string) string {
	t.Helper()
	model := changedModel(t, "chat_template.jinja", func(string) string {
		return "{% for m in messages %}<|im_start|>{{ m.role }}\n{% if m.role == 'assistant' %}" + reply + "{% else %}{{ m.content }}{% endif %}<|im_end|>\n{% endfor %}" +
			"{% if add_generation_prompt %}<|im_start|>assistant\n<think>{% endif %}"
	})
	return jobFile(t, "{env: calculator, tasks: {count: 1}, policy: {kind: tinylm, tools: text, model: "+model+"}, search: {size: 1}, agent: {max_tokens: 2}}")
}

func TestAJobNamesWhatTheDoctorFailsInItsTemplate(t *testing.T) {
	for _, history := range []string{"fork", "keep", "fail"} {
		sum := ran(t, thinkingJob(t, "{{ m.content }}"), "--out", newDir(t), "--set", "policy.history="+history)
		assert.Empty(t, textsOf(sum, notice.TemplateFails), history)
	}
	// This template shows reasoning without its opener, in whatever form it gets it.
	broken := thinkingJob(t, "{% if m.reasoning_content %}{{ m.reasoning_content }}</think>{% endif %}{{ m.content | replace('<think>', '') }}")
	out := newDir(t)
	code, _, errs := focus(t, "run", broken, "--out", out)
	assert.Equal(t, ExitRefused, code)
	assert.Contains(t, errs, "fails a test of `focus doctor`")
	assert.NoDirExists(t, out)
	ran(t, broken, "--out", out, "--set", "warnings={template-fails: ignore}")
}

func TestAnUnusableResponseTemplateIsNamed(t *testing.T) {
	for field, want := range map[string]string{
		`{"closes": "[over]"}`: `cannot be used: fields.content: focus does not support the key "closes"`,
		`{"close": "[done]"}`:  "cannot be used: with it, the answer in the reply",
	} {
		model := changedModel(t, "chat_template.jinja", func(string) string {
			return "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}{% if m.role == 'assistant' %}[over]{% endif %}<|im_end|>\n{% endfor %}" +
				"{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
		})
		config := `{"eos_token": "<|im_end|>", "response_template": {"start_anchor": "assistant\n", "fields": {"content": ` + field + `}}}`
		require.NoError(t, os.WriteFile(filepath.Join(model, "tokenizer_config.json"), []byte(config), 0o600))
		code, _, errs := focus(t, "run", tinyJob(t, model), "--out", newDir(t))
		assert.Equal(t, ExitRefused, code)
		assert.Contains(t, errs, "response_template in tokenizer_config.json "+want)
	}
}
