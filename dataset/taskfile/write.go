package taskfile

import (
	"bytes"
	"encoding/json"
	"fmt"

	"focus/internal/turn/content"
	"focus/rollout"
)

// RowOf returns a task that an environment made as a row that [Read] reads. What the
// environment needs keeps its columns. A task without messages gets an empty prompt: then the
// environment writes it.
func RowOf(t rollout.Task) ([]byte, error) {
	prompt, err := content.ForChat(t.Messages)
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
