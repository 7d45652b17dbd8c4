package checkpoint

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// layout is what transformers saved for a family of vision-language models. testdata/layouts.py writes them.
type layout struct {
	Config           json.RawMessage
	Original, Memory []string
}

func layouts(t *testing.T) (all map[string]layout) {
	text, err := os.ReadFile("testdata/layouts.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &all))
	return all
}

// save writes a model in which the values of each tensor are its name. Without names, it writes no weights.
func save(t *testing.T, config []byte, names []string) string {
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "config.json"), config, 0o600))
	if len(names) == 0 {
		return folder
	}
	header := map[string]tensor{}
	var values []byte
	for _, name := range names {
		header[name] = tensor{DType: "F32", Shape: []int64{1}, Offsets: [2]int64{int64(len(values)), int64(len(values) + len(name))}}
		values = append(values, name...)
	}
	text, err := json.Marshal(header)
	require.NoError(t, err)
	file := slices.Concat(binary.LittleEndian.AppendUint64(nil, uint64(len(text))), text, values)
	require.NoError(t, os.WriteFile(filepath.Join(folder, "model.safetensors"), file, 0o600))
	return folder
}

func saved(t *testing.T, config []byte, names []string) *Checkpoint {
	c, err := Open(save(t, config, names))
	require.NoError(t, err)
	return c
}

func without(names []string, parts ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(name, part) })
	})
}

func replaced(config []byte, from, to string) []byte {
	return []byte(strings.ReplaceAll(string(config), from, to))
}

func TestNestedModelsFitOnlyWhole(t *testing.T) {
	for family, l := range layouts(t) {
		t.Run(family, func(t *testing.T) {
			served, onlyConfig := save(t, l.Config, l.Original), save(t, l.Config, nil)
			for _, names := range [][]string{l.Original, l.Memory} {
				assert.NoError(t, saved(t, l.Config, names).Fits(served))
				assert.NoError(t, saved(t, l.Config, names).Fits(onlyConfig))
				assert.ErrorContains(t, saved(t, l.Config, without(names, "layers.1.")).Fits(onlyConfig), "lacks the tensors of layers.1")
				assert.ErrorContains(t, saved(t, l.Config, without(names, "vis", "projector", "connector")).Fits(onlyConfig), "lacks the vision tower")
			}
			c := saved(t, l.Config, l.Memory)
			for _, name := range l.Original {
				if !strings.HasSuffix(name, "weight") {
					continue
				}
				kept := c.tensors[plainName(name)]
				delete(c.tensors, plainName(name))
				assert.ErrorContains(t, c.Fits(served), "lacks the tensor "+name)
				c.tensors[plainName(name)] = kept
			}
			for key, from := range map[string]string{"vocab_size": `"vocab_size": 64`, "vision_config.hidden_size": `"hidden_size": 16`} {
				assert.ErrorContains(t, saved(t, replaced(l.Config, from, from+"0"), l.Original).Fits(onlyConfig), "its "+key+" is")
			}
		})
	}
}

func TestIncompleteNestedModelsAreRefused(t *testing.T) {
	all := layouts(t)
	moe := all["qwen3_vl_moe"]
	llava := all["llava"]
	hybrid := all["qwen3_5"]
	for want, c := range map[string]*Checkpoint{
		"lacks experts":                                  saved(t, moe.Config, without(moe.Original, "layers.1.mlp.experts")),
		"lacks the tensor lm_head.weight":                saved(t, moe.Config, without(moe.Original, "lm_head")),
		"lacks the tensor language_model.lm_head.weight": saved(t, llava.Config, without(llava.Original, "lm_head")),
	} {
		assert.ErrorContains(t, c.Fits(t.TempDir()), want)
	}

	text := saved(t, []byte(`{"model_type": "qwen3_5_text"}`), without(hybrid.Original, "visual"))
	assert.ErrorContains(t, text.Fits(save(t, hybrid.Config, nil)), "AutoModelForImageTextToText")

	uncounted := replaced(llava.Config, "num_hidden_layers", "unknown")
	assert.ErrorContains(t, saved(t, uncounted, without(llava.Original, "layers.1.")).Fits(save(t, uncounted, llava.Original)), "layers.1.")

	_, err := Open(save(t, llava.Config, append(llava.Original, "lm_head.weight")))
	assert.ErrorContains(t, err, "under two names")
}

// The names of the heads are those of hf_to_vllm_mapper, or else of the modules, in vLLM 0.32.
func TestTiedNestedModelsGetAHead(t *testing.T) {
	all := layouts(t)
	for _, tc := range []struct {
		name, config string
		names        []string
		head, from   string
	}{
		{"Qwen3-VL", string(all["qwen3_vl"].Config), all["qwen3_vl"].Original, "lm_head.weight", "model.language_model.embed_tokens.weight"},
		{"Qwen3.5, untied in text_config", string(all["qwen3_5"].Config), all["qwen3_5"].Original, "lm_head.weight", "model.language_model.embed_tokens.weight"},
		{"Qwen2.5-VL", string(all["qwen2_5_vl"].Config), all["qwen2_5_vl"].Original, "lm_head.weight", "model.embed_tokens.weight"},
		{"Gemma 3, which says nothing", `{"text_config": {}}`, all["gemma3"].Original, "language_model.lm_head.weight", "language_model.model.embed_tokens.weight"},
		{"Gemma 3 in memory", string(all["gemma3"].Config), all["gemma3"].Memory, "lm_head.weight", "model.language_model.embed_tokens.weight"},
		{"tied in text_config", `{"text_config": {"tie_word_embeddings": true}}`, without(all["idefics3"].Original, "lm_head"), "lm_head.weight", "model.text_model.embed_tokens.weight"},
		{"untied in text_config", `{"text_config": {"tie_word_embeddings": false}}`, all["qwen3_vl"].Original, "", ""},
		{"with a head", `{}`, all["llava"].Original, "", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := saved(t, []byte(tc.config), tc.names)
			require.Equal(t, tc.head != "", c.LacksHead())
			if tc.head == "" {
				return
			}
			folder, err := c.WithHead()
			require.NoError(t, err)
			var index struct {
				Files map[string]string `json:"weight_map"`
			}
			text, err := os.ReadFile(filepath.Join(folder, "model.safetensors.index.json"))
			require.NoError(t, err)
			require.NoError(t, json.Unmarshal(text, &index))
			assert.Len(t, index.Files, len(tc.names)+1)
			assert.Equal(t, "model.safetensors", index.Files[tc.from])
			file, err := os.ReadFile(filepath.Join(folder, index.Files[tc.head]))
			require.NoError(t, err)
			assert.Regexp(t, `\{"`+tc.head+`":.*\} *`+tc.from+`$`, string(file[8:]))
		})
	}
}

func TestSGLangGetsTheNamesThatItKnows(t *testing.T) {
	all := layouts(t)
	for family, knowsMemory := range map[string]bool{"qwen2_5_vl": false, "gemma3": false, "qwen3_vl": true, "qwen3_vl_moe": true, "qwen3_5": true} {
		l := all[family]
		for _, served := range []string{save(t, l.Config, l.Original), save(t, l.Config, nil)} {
			assert.NoError(t, saved(t, l.Config, l.Original).NamesLike(served), family)
			err := saved(t, l.Config, l.Memory).NamesLike(served)
			assert.Equal(t, knowsMemory, err == nil, "%s: %v", family, err)
		}
	}
}

func TestAConfigWithInfinityIsRead(t *testing.T) {
	c := saved(t, []byte(`{"time_step_limit": [0.0, Infinity], "model_type": "mamba2"}`), []string{"lm_head.weight"})
	require.Equal(t, "mamba2", c.config.Get("model_type").Str)
}
