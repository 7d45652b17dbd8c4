// Package picturemodel extends the tokenizer and the chat template of the embedded model for pictures, as Qwen3-VL
// has them. Tests and benchmarks play it on the fake server, so it has no weights.
package picturemodel

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"focus/rollout"
)

// The ids of Qwen's tokens for pictures.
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

// Write writes the files of the model into a folder that exists. base is tinylm.Bundled().
func Write(dir string, base fs.FS) error {
	for _, name := range []string{"tokenizer.json", "tokenizer_config.json", "generation_config.json", "chat_template.jinja"} {
		data, err := extended(base, name)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func extended(base fs.FS, name string) ([]byte, error) {
	data, err := fs.ReadFile(base, name)
	switch {
	case err != nil:
		return nil, err
	case name == "tokenizer.json":
		return withPictureTokens(data)
	case name == "chat_template.jinja":
		return []byte(parts + strings.Replace(string(data), "(message.content or '') +", "said(message.content) +", 1) + "{#- It shows each image. -#}"), nil
	}
	return data, nil
}

func withPictureTokens(tokenizer []byte) (_ []byte, err error) {
	var file map[string]json.RawMessage
	if err := json.Unmarshal(tokenizer, &file); err != nil {
		return nil, err
	}
	var added []map[string]any
	if err := json.Unmarshal(file["added_tokens"], &added); err != nil {
		return nil, err
	}
	for i, token := range []string{"<|vision_start|>", "<|vision_end|>", "<|image_pad|>", "<|video_pad|>"} {
		added = append(added, map[string]any{"id": int(VisionStart) + i, "content": token, "special": true})
	}
	file["added_tokens"], err = json.Marshal(added)
	if err != nil {
		return nil, err
	}
	return json.Marshal(file)
}
