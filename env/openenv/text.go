package openenv

import (
	"encoding/json"
	"maps"
	"slices"

	"focus/env/internal/ordered"
	"focus/internal/turn/content"
	"focus/rollout"
)

// observation is an object, as the server wrote it and by its keys.
type observation struct {
	text   json.RawMessage
	fields map[string]json.RawMessage
}

func (o *observation) UnmarshalJSON(text []byte) error {
	o.text = slices.Clone(text)
	return json.Unmarshal(text, &o.fields)
}

// contentOf returns what the model gets of an observation: its text, and then each field that is a picture.
// Metadata are not for the model, and may have ids that differ between two equal sessions.
func (p *protocol) contentOf(a *answer) rollout.Message {
	if p.cfg.Observation != "" {
		value := a.Data.Observation.fields[p.cfg.Observation]
		if file := pictureIn(value); file != nil {
			return file.Message()
		}
		return rollout.Message{Content: plain(value)}
	}
	shown := maps.Clone(a.Data.Observation.fields)
	maps.DeleteFunc(shown, func(key string, value json.RawMessage) bool {
		return key == "metadata" || string(value) == "null"
	})
	var lines []rollout.Message
	for _, key := range slices.Sorted(maps.Keys(shown)) {
		if file := pictureIn(shown[key]); file != nil {
			lines = append(lines, rollout.Message{Content: key + ": "}.WithContentOf(file.Message()))
			delete(shown, key)
		}
	}
	if text := a.Data.Observation.textOf(shown); text != "" {
		lines = slices.Insert(lines, 0, rollout.Message{Content: text})
	}
	return content.Join(lines, "\n")
}

// textOf returns some fields as JSON in the order of the server, or the value of a single one.
func (o observation) textOf(shown map[string]json.RawMessage) string {
	switch len(shown) {
	case 0:
		return ""
	case 1:
		for _, value := range shown {
			return plain(value)
		}
	}
	return string(ordered.Edit(o.text, func(key string, _ json.RawMessage) json.RawMessage { return shown[key] }))
}

// plain returns a text without its quotes, and any other value as JSON.
func plain(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(value)
}

// toolResult returns the content of a tool's result, and whether it reports a mistake.
func toolResult(a *answer, arguments []byte) (said rollout.Message, mistake bool) {
	var failed *struct{ Message string }
	if json.Unmarshal(a.Data.Observation.fields["error"], &failed) == nil && failed != nil {
		return rollout.Message{Content: failed.Message}, true
	}
	raw := a.Data.Observation.fields["result"]
	var result struct {
		Content []block
		Data    json.RawMessage
		IsError bool `json:"is_error"`
	}
	if json.Unmarshal(raw, &result) != nil || result.Content == nil {
		return rollout.Message{Content: plain(raw)}, false
	}
	var lines []rollout.Message
	hasText := slices.ContainsFunc(result.Content, func(b block) bool { return b.Text != "" })
	if data := plain(result.Data); !hasText && data != "" {
		lines = append(lines, rollout.Message{Content: data})
	}
	for _, b := range result.Content {
		if line := b.content(arguments); line.Content != "" || len(line.Pictures) > 0 {
			lines = append(lines, line)
		}
	}
	return content.Join(lines, "\n"), result.IsError
}

// cutOff reports whether the server could not reach its own tool.
func cutOff(a *answer) bool {
	var failed struct {
		Type string `json:"error_type"`
	}
	return json.Unmarshal(a.Data.Observation.fields["error"], &failed) == nil && failed.Type == "transport_error"
}
