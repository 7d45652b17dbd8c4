package doctor_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
)

// published returns one of the files that parser/internal/compare/published.py writes.
func published(t *testing.T, file string) string {
	t.Helper()
	dir := os.Getenv("FOCUS_PUBLISHED_TEMPLATES")
	if dir == "" {
		t.Skip("set FOCUS_PUBLISHED_TEMPLATES, as the stage responses does")
	}
	return textOf(t, filepath.Join(dir, file))
}

// No dialect reads these models. Inkling's response template is vLLM's. No package has that of Muse, so it is ours.
func TestModelsPlayByTheirResponseTemplates(t *testing.T) {
	var templates map[string]map[string]any
	require.NoError(t, json.Unmarshal([]byte(published(t, "templates.json")), &templates))
	require.NoError(t, json.Unmarshal([]byte(textOf(t, "testdata/responses.json")), &templates))

	for file, c := range map[string]struct {
		own, supplied map[string]any
		stop          string
	}{
		"inkling":          {own: templates["vllm inkling"], stop: "<|content_model_end_sampling|>"},
		"inkling_training": {own: templates["vllm inkling"], stop: "<|content_model_end_sampling|>"},
		"muse_glimmer_v2":  {own: templates["ours for Muse"], stop: "<|eot|>"},
		"muse_spark_v3":    {supplied: templates["ours for Muse"], stop: "<|eot|>"},
	} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			config, err := json.Marshal(map[string]any{"bos_token": "<s>", "eos_token": "</s>", "response_template": c.own})
			require.NoError(t, err)
			dir := folder(t, published(t, file+".jinja"))
			dir["tokenizer_config.json"].Data = config
			var o doctor.Options
			o.Render.ResponseTemplate = c.supplied
			o.Render.Tools = "template"
			r, err := doctor.Examine(t.Context(), dir, o)
			require.NoError(t, err)
			require.True(t, r.Plays(), r.FirstProblem())
			require.Equal(t, "response_template", r.Dialect)
			require.Equal(t, []string{c.stop, "</s>"}, r.Stops)
		})
	}
}
