package tinylm

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/weightfiles"
	"focus/internal/testkit/weightstest"
)

// editedAdapter returns a copy of an adapter of testdata, with changes to its adapter_config.json.
func editedAdapter(t *testing.T, name string, changes map[string]any) string {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/adapters/"+name)))
	return weightstest.Edit(t, dir, weightfiles.AdapterConfig, func(raw []byte) []byte {
		var config map[string]any
		require.NoError(t, json.Unmarshal(raw, &config))
		maps.Copy(config, changes)
		raw, err := json.Marshal(config)
		require.NoError(t, err)
		return raw
	})
}

// examples/tinylm/adapters.py has let peft write the adapters, and compute their logits.
func TestEachAdapterAgreesWithPeft(t *testing.T) {
	adapters, err := os.ReadDir("testdata/adapters")
	require.NoError(t, err)
	require.NotEmpty(t, adapters)
	for _, one := range adapters {
		t.Run(one.Name(), func(t *testing.T) {
			m, err := Load("testdata/adapters/" + one.Name())
			require.NoError(t, err)
			checkGolden(t, m, "adapters/"+one.Name()+"/logits.json.gz")
		})
	}
}

func TestAnAdapterThatCannotBeMergedIsRefused(t *testing.T) {
	for want, changes := range map[string]map[string]any{
		`peft_type: "IA3"`:                   {"peft_type": "IA3"},
		`init_lora_weights: "pissa_niter_4"`: {"init_lora_weights": "pissa_niter_4"},
		"trainable_token_indices: [3]":       {"trainable_token_indices": []int{3}},
		"alora_invocation_tokens":            {"alora_invocation_tokens": []int{3}},
		"layer_replication":                  {"layer_replication": [][]int{{0, 1}}},
		"lora_bias: true":                    {"lora_bias": true},
		"a_later_variant":                    {"a_later_variant": map[string]any{"on": 1}},
		"lora_alpha: null":                   {"lora_alpha": nil},
		`the pattern "(?!q)"`:                {"alpha_pattern": map[string]any{"(?!q)": 1}},
		`"q_proj" has null`:                  {"alpha_pattern": map[string]any{"q_proj": nil}},
		"check r and":                        {"r": 3},
		"need [48 0]":                        {"r": 0},
		"lacks the tensor":                   {"use_dora": true},
		"its base model need":                {"base_model_name_or_path": "testdata/llama"},
		"cannot merge the tensor":            {"base_model_name_or_path": "testdata/granite4"},
		"names no base model":                {"base_model_name_or_path": nil},
		"needs the model ./gone":             {"base_model_name_or_path": "./gone"},
		"an adapter too":                     {"base_model_name_or_path": "testdata/adapters/dora"},
	} {
		_, err := Load(editedAdapter(t, "small", changes))
		require.ErrorContains(t, err, want)
	}
	_, err := Load(editedAdapter(t, "dora", map[string]any{"use_dora": false}))
	require.ErrorContains(t, err, "lora_magnitude_vector")
	_, err = Load(editedAdapter(t, "tied-whole-input", map[string]any{"base_model_name_or_path": "testdata/llama"}))
	require.ErrorContains(t, err, "embeddings for 70 tokens")

	dir := editedAdapter(t, "small", nil)
	weightstest.Edit(t, dir, weightfiles.AdapterWeights, func([]byte) []byte { return file("{}", nil) })
	_, err = Load(dir)
	require.ErrorContains(t, err, "has no tensors")
	require.NoError(t, os.Remove(filepath.Join(dir, weightfiles.AdapterWeights)))
	_, err = Load(dir)
	require.ErrorContains(t, err, "save_pretrained")
}

func TestAPolicyBeginsWithAnAdapterOrLoadsOne(t *testing.T) {
	base := weightstest.Changed(t, Bundled(), 11, 0)
	folder := weightstest.Adapter(t, base)
	text := []int32{5, 60, 7, 80}
	score := func(p *Policy) []float32 {
		scores, err := p.Engine().Score(t.Context(), text)
		require.NoError(t, err)
		return scores[1:]
	}
	adapted, plain := startPolicy(t, PolicyConfig{Model: folder}), startPolicy(t, PolicyConfig{Model: base})
	require.NotEqual(t, score(plain), score(adapted))
	versions := map[any]bool{plain.Version(): true, adapted.Version(): true}

	// The second load would add the adapter twice, if the first had changed the base model.
	for range 2 {
		require.NoError(t, plain.LoadWeights(t.Context(), folder, "v2"))
		require.Equal(t, score(adapted), score(plain))
	}

	require.Equal(t, adapted.Version(), startPolicy(t, PolicyConfig{Model: weightstest.Adapter(t, base)}).Version())
	weightstest.Edit(t, folder, weightfiles.AdapterConfig, func(raw []byte) []byte {
		return bytes.Replace(raw, []byte(`"lora_alpha": 1`), []byte(`"lora_alpha": 2`), 1)
	})
	for _, other := range []string{folder, weightstest.Adapter(t, weightstest.Changed(t, Bundled(), 13, 0))} {
		versions[startPolicy(t, PolicyConfig{Model: other}).Version()] = true
	}
	require.Len(t, versions, 4, "the version depends on the adapter, its alpha and its base model")
}

func FuzzAdapterConfig(f *testing.F) {
	good, err := os.ReadFile("testdata/adapters/patterns/" + weightfiles.AdapterConfig)
	require.NoError(f, err)
	f.Add(good)
	f.Fuzz(func(t *testing.T, raw []byte) {
		if c, err := parseAdapterConfig(raw); err == nil {
			require.True(t, json.Valid(raw))
			c.rankAndScale("model.layers.0.mlp.up_proj")
		}
	})
}
