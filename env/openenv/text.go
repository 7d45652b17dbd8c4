package openenv

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"focus/env/internal/ordered"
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

// textOf returns what the model reads of an observation. Metadata are not for the model, and
// may have ids that differ between two equal sessions.
func (p *protocol) textOf(a *answer) string {
	if p.cfg.Observation != "" {
		return plain(a.Data.Observation.fields[p.cfg.Observation])
	}
	shown := maps.Clone(a.Data.Observation.fields)
	maps.DeleteFunc(shown, func(key string, value json.RawMessage) bool {
		return key == "metadata" || string(value) == "null"
	})
	switch len(shown) {
	case 0:
		return ""
	case 1:
		for _, value := range shown {
			return plain(value)
		}
	}
	return string(ordered.Edit(a.Data.Observation.text, func(key string, _ json.RawMessage) json.RawMessage { return shown[key] }))
}

// plain returns a text without its quotes, and any other value as JSON.
func plain(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(value)
}

// toolResult returns the text of a tool's result, and whether it reports a mistake.
func toolResult(a *answer) (text string, mistake bool) {
	var failed *struct{ Message string }
	if json.Unmarshal(a.Data.Observation.fields["error"], &failed) == nil && failed != nil {
		return failed.Message, true
	}
	raw := a.Data.Observation.fields["result"]
	var result struct {
		Content []struct{ Type, Text string }
		Data    json.RawMessage
		IsError bool `json:"is_error"`
	}
	if json.Unmarshal(raw, &result) != nil || result.Content == nil {
		return plain(raw), false
	}
	var parts, others []string
	for _, c := range result.Content {
		if c.Text != "" {
			parts = append(parts, c.Text)
		} else if c.Type != "" && c.Type != "text" {
			others = append(others, "["+c.Type+"]")
		}
	}
	if len(parts) == 0 && string(result.Data) != "null" {
		parts = append(parts, plain(result.Data))
	}
	return cmp.Or(strings.Join(parts, "\n"), strings.Join(others, "\n")), result.IsError
}

// cutOff reports whether the server could not reach its own tool.
func cutOff(a *answer) bool {
	var failed struct {
		Type string `json:"error_type"`
	}
	return json.Unmarshal(a.Data.Observation.fields["error"], &failed) == nil && failed.Type == "transport_error"
}
