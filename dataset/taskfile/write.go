package taskfile

import (
	"bytes"
	"encoding/json"
	"fmt"

	"focus/internal/picture"
	"focus/rollout"
)

// RowOf returns a task that an environment made as a row that [Read] reads. What the
// environment needs keeps its columns. A task without messages gets an empty prompt: then the
// environment writes it.
func RowOf(t rollout.Task) ([]byte, error) {
	prompt, err := withParts(t.Messages)
	if err != nil {
		return nil, fmt.Errorf("write task %s as a row: %w", t.ID, err)
	}
	row := map[string]any{"id": t.ID, "seed": t.Seed, "prompt": prompt}
	if len(t.Truth) > 0 && string(t.Truth) != "null" {
		row["truth"] = t.Truth
	}
	if len(t.Tools) > 0 {
		row["tools"] = t.Tools
	}
	own := t.Row
	if len(own) == 0 {
		own = t.Meta
	}
	if len(own) > 0 {
		var columns map[string]json.RawMessage
		if err := json.Unmarshal(own, &columns); err != nil {
			return nil, fmt.Errorf("write task %s as a row: %w", t.ID, err)
		}
		for name, value := range columns {
			row[name] = value
		}
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(row); err != nil {
		return nil, fmt.Errorf("write task %s as a row: %w", t.ID, err)
	}
	return bytes.TrimSpace(b.Bytes()), nil
}

// withParts returns messages for JSON. One with pictures has OpenAI's parts as its content, with data URLs.
func withParts(messages []rollout.Message) ([]any, error) {
	out := []any{}
	for _, m := range messages {
		if len(m.Pictures) == 0 {
			out = append(out, m)
			continue
		}
		var parts []map[string]any
		for text, p := range m.Parts() {
			if p == nil {
				parts = append(parts, map[string]any{"type": "text", "text": text})
				continue
			}
			url, err := picture.AppendURL(nil, *p)
			if err != nil {
				return nil, err
			}
			parts = append(parts, map[string]any{"type": "image_url", "image_url": map[string]string{"url": string(url)}})
		}
		m.Pictures = nil
		out = append(out, struct {
			rollout.Message
			Content any `json:"content"`
		}{m, parts})
	}
	return out, nil
}
