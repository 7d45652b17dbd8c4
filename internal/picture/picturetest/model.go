package picturetest

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/tinylm"
	"focus/rollout"
)

// The ids of Qwen's tokens for pictures in the folder of [Model].
const (
	VisionStart rollout.TokenID = 1132 + iota
	VisionEnd
	ImagePad
	VideoPad
)

// parts teaches the chat template of the embedded model to read a list of parts.
const parts = `{%- macro said(content) -%}
{%- if content is string or not content -%}{{- content or '' -}}
{%- else -%}{%- for part in content -%}
{{- part.text if part.type == 'text' else '<|vision_start|><|' + part.type + '_pad|><|vision_end|>' -}}
{%- endfor -%}{%- endif -%}
{%- endmacro -%}
`

// Model returns a folder with the tokenizer and the chat template of the embedded model, both extended for
// pictures. It has no weights.
func Model(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"tokenizer.json", "tokenizer_config.json", "generation_config.json", "chat_template.jinja"} {
		data, err := fs.ReadFile(tinylm.Bundled(), name)
		require.NoError(t, err)
		switch name {
		case "tokenizer.json":
			data = withPictureTokens(t, data)
		case "chat_template.jinja":
			data = []byte(parts + strings.Replace(string(data), "(message.content or '') +", "said(message.content) +", 1) + "{#- It shows each image. -#}")
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, 0o644))
	}
	return dir
}

func withPictureTokens(t testing.TB, tokenizer []byte) []byte {
	var file map[string]json.RawMessage
	require.NoError(t, json.Unmarshal(tokenizer, &file))
	var added []map[string]any
	require.NoError(t, json.Unmarshal(file["added_tokens"], &added))
	for i, token := range []string{"<|vision_start|>", "<|vision_end|>", "<|image_pad|>", "<|video_pad|>"} {
		added = append(added, map[string]any{"id": int(VisionStart) + i, "content": token, "special": true})
	}
	var err error
	file["added_tokens"], err = json.Marshal(added)
	require.NoError(t, err)
	tokenizer, err = json.Marshal(file)
	require.NoError(t, err)
	return tokenizer
}

// Mark returns the ids that the template of [Model] writes for a picture.
func Mark() []rollout.TokenID { return []rollout.TokenID{VisionStart, ImagePad, VisionEnd} }

// Expand stands for a server: it returns the mark with one pad for each square of 32 pixels.
func Expand(width, height int) []rollout.TokenID {
	pads := slices.Repeat([]rollout.TokenID{ImagePad}, max(1, width/32*(height/32)))
	return slices.Concat([]rollout.TokenID{VisionStart}, pads, []rollout.TokenID{VisionEnd})
}
