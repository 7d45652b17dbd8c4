package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
)

func TestARunReadsTheResponseTemplateOfItsTokenizer(t *testing.T) {
	const spec = `{"start_anchor": "<|im_start|>assistant\n", "fields": {"content": {"close": "[over]"}}}`
	const template = "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}{% if m.role == 'assistant' %}[over]{% endif %}<|im_end|>\n{% endfor %}" +
		"{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
	model := changedModel(t, "tokenizer_config.json", func(text string) string {
		return strings.Replace(text, "{", `{"response_template": `+spec+", ", 1)
	})
	require.NoError(t, os.WriteFile(filepath.Join(model, "chat_template.jinja"), []byte(template), 0o600))
	file := tinyJob(t, model)
	assert.False(t, slices.ContainsFunc(ran(t, file, "--out", newDir(t)).Notices, isMisread))
	ran(t, markedJob(t), "--out", newDir(t), "--set", "policy.response_template="+spec)

	code, _, errs := focus(t, "run", file, "--out", newDir(t), "--set", "policy.response_template={}")
	assert.Equal(t, ExitRefused, code)
	assert.Contains(t, errs, `bird.[over]"`)
}

func TestAResponseTemplateBesideANamedParserGetsAWarning(t *testing.T) {
	const supplied = `policy.response_template={start_anchor: "assistant", fields: {content: {}}}`
	isUnused := func(w notice.Warning) bool { return w.Code == notice.KeyUnused }
	for _, c := range []struct {
		template, parser string
		warns            bool
	}{
		{supplied, "hermes", true},
		{supplied, "auto", false},
		{"policy.response_template={}", "hermes", false},
	} {
		sum := ran(t, tinyJob(t, modelDir), "--out", newDir(t), "--set", c.template, "--set", "parser="+c.parser)
		assert.Equal(t, c.warns, slices.ContainsFunc(sum.Notices, isUnused), c)
	}
}
