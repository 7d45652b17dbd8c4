package doctor_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/doctor"
	"focus/internal/goldens"
)

// No dialect reads these models. Muse Glimmer and Inkling have published response templates.
func TestModelsPlayByTheirResponseTemplates(t *testing.T) {
	var published map[string]map[string]any
	data, err := os.ReadFile(goldens.Path(t, "responses", "templates.json"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(data, &published))

	// Muse Spark also writes text before its calls, to the recipient commentary.
	var again map[string]map[string]any
	require.NoError(t, json.Unmarshal(data, &again))
	spark := again["transformers muse_glimmer"]
	spark["fields"].(map[string]any)["content"] = map[string]any{
		"open_pattern": `to=(?:user|commentary)<\|message\|>`, "close": []string{"<|eot|>", "<|eom|>"}, "repeats": true, "join": "\n",
	}

	for file, c := range map[string]struct {
		own, supplied map[string]any
		stop          string
	}{
		"trl__inkling":         {own: published["vllm inkling"], stop: "<|content_model_end_sampling|>"},
		"miles__inkling_fixed": {own: published["vllm inkling"], stop: "<|content_model_end_sampling|>"},
		"trl__muse_glimmer_v2": {own: published["transformers muse_glimmer"], stop: "<|eot|>"},
		"trl__muse_spark_v3":   {supplied: spark, stop: "<|eot|>"},
	} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			template, err := os.ReadFile(goldens.Path(t, "responses", "chat", file+".jinja"))
			require.NoError(t, err)
			dir := folder(t, string(template))
			dir["tokenizer_config.json"].Data, err = json.Marshal(map[string]any{"bos_token": "<s>", "eos_token": "</s>", "response_template": c.own})
			require.NoError(t, err)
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
