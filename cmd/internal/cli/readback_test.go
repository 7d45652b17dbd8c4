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
	"focus/cmd/internal/job/rundir"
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

func TestAMisreadAnswerStopsOnlyARunThatComparesAllOfIt(t *testing.T) {
	file := markedJob(t)
	const stops, warns, silent = "stops", "warns", "silent"
	for set, want := range map[string]string{
		"reward=exact":                              stops,
		"parser=hermes":                             stops,
		"reward=[number, exact]":                    stops,
		"context={kind: segments, tokens: 2}":       stops,
		`player={kind: program, command: ["true"]}`: stops,
		"reward=number":                             warns,
		"reward={kind: exact, after: is}":           warns,
		"reward={kind: exact, text: reply}":         warns,
		"reward=[number, {kind: exact, weight: 0}]": warns,
		"parser=token_chunk":                        silent,
		"warnings={answer-misread: ignore}":         silent,
		"tasks.chat_template_kwargs={plain: true}":  silent,
	} {
		t.Run(set, func(t *testing.T) {
			out := newDir(t)
			if want != stops {
				sum := ran(t, file, "--out", out, "--set", set)
				assert.Equal(t, want == warns, slices.ContainsFunc(sum.Notices, isMisread), sum.Warnings)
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

func TestAMisreadAnswerDoesNotStopAResumedRun(t *testing.T) {
	file := markedJob(t)
	first, out := newDir(t), t.TempDir()
	code, _, errs := focus(t, "run", file, "--out", first, "--resume")
	require.Equal(t, ExitRefused, code, "without a run in the folder, --resume starts a new one: %s", errs)
	ran(t, file, "--out", first, "--set", "warnings={answer-misread: ignore}")

	// This is what a process leaves that dies before its first row.
	require.NoError(t, os.Rename(filepath.Join(first, rundir.RunName), filepath.Join(out, rundir.RunName)))
	sum := ran(t, file, "--out", out, "--resume")
	assert.True(t, slices.ContainsFunc(sum.Notices, isMisread), sum.Warnings)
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
	sum := ran(t, broken, "--out", newDir(t))
	assert.Contains(t, textsOf(sum, notice.TemplateFails), "fails a test of `focus doctor`")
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

		sum := ran(t, tinyJob(t, model), "--out", newDir(t), "--set", "reward=number")
		assert.Contains(t, textsOf(sum, notice.AnswerMisread), want)
	}
}
