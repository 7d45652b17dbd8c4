package render_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/policytest"
	"focus/policy/render"
	"focus/rollout"
)

// The expected ids are those of AutoTokenizer in transformers 5.19.0 for the same folders.
func TestAPlainPromptGetsTheIDsThatTheTokenizerAdds(t *testing.T) {
	const (
		byteLevel = `{"type": "ByteLevel", "add_prefix_space": false, "trim_offsets": false, "use_regex": false}`
		bos       = `{"type": "TemplateProcessing", "pair": [],
			"single": [{"SpecialToken": {"id": "<|endoftext|>", "type_id": 0}}, {"Sequence": {"id": "A", "type_id": 0}}],
			"special_tokens": {"<|endoftext|>": {"id": "<|endoftext|>", "ids": [256], "tokens": ["<|endoftext|>"]}}}`
	)
	for _, c := range []struct {
		name, processor string
		want            []rollout.TokenID
	}{
		{"none", "null", []int32{'a', 258}},
		{"as Qwen3", byteLevel, []int32{'a', 258}},
		{"as Gemma", bos, []int32{256, 'a', 258}},
		{"as Llama 3", `{"type": "Sequence", "processors": [` + byteLevel + "," + bos + "]}", []int32{256, 'a', 258}},
		{"an unknown type is an error", `{"type": "BertProcessing"}`, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			folder := policytest.Folder()
			file := folder["tokenizer.json"]
			file.Data = bytes.Replace(file.Data, []byte(`"post_processor":null`), []byte(`"post_processor":`+c.processor), 1)
			chat, err := render.LoadFS(folder, render.Options{})
			require.NoError(t, err)
			ids, err := chat.Abilities().EncodePrompt("a<|im_end|>")
			require.Equal(t, c.want, ids)
			require.Equal(t, c.want == nil, err != nil)
		})
	}
}
