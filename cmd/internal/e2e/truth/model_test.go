package truth

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The model has an id for each byte, and then those of ChatML.
const (
	imEnd  = 258
	vocab  = 259
	hidden = 16
	window = 2048
)

type object = map[string]any

func writeJSON(t *testing.T, path string, v any) {
	b, err := json.Marshal(v)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, b, 0o600))
}

// writeModel writes a Llama model that says a few letters and ends. Models of other seeds differ from it
// by about step in each weight.
func writeModel(t *testing.T, dir string, seed uint64, step float64) {
	require.NoError(t, os.MkdirAll(dir, 0o700))
	writeJSON(t, filepath.Join(dir, "config.json"), object{
		"architectures": []string{"LlamaForCausalLM"}, "model_type": "llama", "hidden_act": "silu", "hidden_size": hidden, "intermediate_size": hidden,
		"num_hidden_layers": 1, "num_attention_heads": 1, "num_key_value_heads": 1, "max_position_embeddings": window, "rms_norm_eps": 1e-6,
		"rope_theta": 10000, "vocab_size": vocab, "tie_word_embeddings": false, "eos_token_id": imEnd,
	})
	writeTokenizer(t, dir)
	shapes := map[string][]int{"model.embed_tokens": {vocab, hidden}, "lm_head": {vocab, hidden}, "model.norm": {hidden}}
	for _, norm := range []string{"input_layernorm", "post_attention_layernorm"} {
		shapes["model.layers.0."+norm] = []int{hidden}
	}
	for _, part := range []string{"self_attn.q", "self_attn.k", "self_attn.v", "self_attn.o", "mlp.gate", "mlp.up", "mlp.down"} {
		shapes["model.layers.0."+part+"_proj"] = []int{hidden, hidden}
	}
	common, own := rand.New(rand.NewPCG(0, 0)), rand.New(rand.NewPCG(1, seed))
	header, data := object{}, []byte{}
	for _, name := range slices.Sorted(maps.Keys(shapes)) {
		shape, from := shapes[name], len(data)
		rows := 1
		if len(shape) == 2 {
			rows = shape[0]
		}
		for i := range rows * hidden {
			w := 1.0
			if len(shape) == 2 {
				w = bigram(name, i/hidden, i%hidden) + 0.05*common.NormFloat64() + step*own.NormFloat64()
			}
			data = binary.LittleEndian.AppendUint32(data, math.Float32bits(float32(w)))
		}
		header[name+".weight"] = object{"dtype": "F32", "shape": shape, "data_offsets": []int{from, len(data)}}
	}
	text, err := json.Marshal(header)
	require.NoError(t, err)
	file := slices.Concat(binary.LittleEndian.AppendUint64(nil, uint64(len(text))), text, data)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "model.safetensors"), file, 0o600))
}

// bigram is the part of a weight that makes the model say letters, and end only after one. Dimension 0
// of an embedding is 1, and dimension 1 says whether the id is a letter.
func bigram(tensor string, id, dimension int) float64 {
	if dimension > 1 {
		return 0
	}
	switch letter := id >= 'a' && id <= 'h'; {
	case tensor == "model.embed_tokens" && (letter || dimension == 0):
		return 1
	case tensor == "model.embed_tokens":
		return -1
	case tensor != "lm_head" || letter:
		return 0
	case id == imEnd:
		return [...]float64{-5.5, 6.5}[dimension]
	}
	return [...]float64{-12, 0}[dimension]
}

func writeTokenizer(t *testing.T, dir string) {
	ids, shifted := map[string]int{}, rune(256)
	for b := range rune(256) {
		shown := b
		if b <= ' ' || b >= 127 && b <= 160 || b == 173 {
			shown, shifted = shifted, shifted+1
		}
		ids[string(shown)] = int(b)
	}
	var added []object
	for i, mark := range []string{"<|endoftext|>", "<|im_start|>", "<|im_end|>"} {
		added = append(added, object{"id": 256 + i, "content": mark, "special": true})
	}
	level := object{"type": "ByteLevel", "add_prefix_space": false, "use_regex": false}
	writeJSON(t, filepath.Join(dir, "tokenizer.json"), object{
		"version": "1.0", "added_tokens": added, "pre_tokenizer": level, "decoder": level, "model": object{"type": "BPE", "vocab": ids, "merges": []string{}},
	})
	writeJSON(t, filepath.Join(dir, "tokenizer_config.json"), object{
		"eos_token": "<|im_end|>",
		"chat_template": "{% for m in messages %}{{ '<|im_start|>' + m.role + '\\n' + m.content + '<|im_end|>\\n' }}{% endfor %}" +
			"{% if add_generation_prompt %}{{ '<|im_start|>assistant\\n' }}{% endif %}",
	})
}

// textOf decodes ids, without those of ChatML.
func textOf(ids []int32) string {
	var text []byte
	for _, id := range ids {
		if id < 256 {
			text = append(text, byte(id))
		}
	}
	return string(text)
}
