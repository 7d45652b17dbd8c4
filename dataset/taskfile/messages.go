package taskfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/rollout"
)

// parseMessage reads a message in the forms that data sets use. It ignores keys that it does
// not know; the row keeps them.
func (r *row) parseMessage(v gjson.Result) (m rollout.Message, err error) {
	if !v.IsObject() {
		return m, fmt.Errorf("%s, want an object", clip(v.Raw))
	}
	said, fields := false, members(v)
	roleKey, contentKey := "role", "content"
	if !find(fields, "role").Exists() {
		roleKey, contentKey = "from", "value" // ShareGPT
	}
	for _, f := range fields {
		text := &m.Content
		switch f.name {
		case roleKey:
			text = (*string)(&m.Role)
		case contentKey:
			said = true
			if f.value.IsArray() {
				if m.Content, err = r.parts(f.value); err != nil {
					return m, err
				}
				continue
			}
		case "reasoning_content":
			text = &m.Reasoning
		case "tool_call_id":
			text = &m.ToolCallID
		case "name":
			text = &m.Name
		case "tool_calls":
			if m.ToolCalls, err = r.parseCalls(f.value); err != nil {
				return m, err
			}
			continue
		case "pictures":
			if m.Pictures, err = r.storedPictures(f.value); err != nil {
				return m, err
			}
			continue
		default:
			continue
		}
		if f.value.Type != gjson.String {
			return m, fmt.Errorf("%s is %s, want a text", f.name, clip(f.value.Raw))
		}
		*text = strings.Clone(f.value.Str)
	}
	role, known := roles[strings.ToLower(string(m.Role))]
	if !known {
		return m, fmt.Errorf("role is %q, want system, user, assistant or tool", m.Role)
	}
	m.Role = role
	if !said && len(m.ToolCalls) == 0 {
		return m, errors.New("no content")
	}
	if images := find(fields, "images"); images.Exists() && !r.config.IgnoreMedia { // Ollama
		m.Content = r.mark(r.picturesIn(images, placeOf("the prompt"))...) + m.Content
	}
	return m, nil
}

// pictureParts are the types of parts with a picture.
var pictureParts = []string{"image", "image_url", "input_image"}

// parts joins the texts and pictures of a content that is a list of parts.
func (r *row) parts(list gjson.Result) (string, error) {
	var b strings.Builder
	for _, p := range list.Array() {
		kind, text := find(members(p), "type"), find(members(p), "text")
		isPicture := slices.Contains(pictureParts, kind.Str) || !kind.Exists() && find(members(p), "image").Exists()
		switch {
		case isPicture && r.config.textParts:
			return "", fmt.Errorf("content has a part of type %q: taskfile.Read gives only texts, and taskfile.Open also images", kind.Str)
		case isPicture:
			b.WriteString(r.markOfPart(p))
		case text.Type == gjson.String:
			b.WriteString(text.Str)
		default:
			return "", fmt.Errorf("content has a part of type %q: focus can only ask texts and images", kind.Str)
		}
	}
	return b.String(), nil
}

// parseCalls reads tool calls, either as servers write them (under "function", with arguments
// as text) or as chat templates read them.
func (r *row) parseCalls(list gjson.Result) ([]rollout.ToolCall, error) {
	var out []rollout.ToolCall
	for i, item := range list.Array() {
		call := members(item)
		about := call
		if f := find(call, "function"); f.IsObject() {
			about = members(f)
		}
		c := rollout.ToolCall{ID: strings.Clone(cmp.Or(find(call, "call_id").Str, find(call, "id").Str)), Name: strings.Clone(find(about, "name").Str), Arguments: json.RawMessage("{}")}
		written := find(about, "arguments")
		arguments := unquoted(written)
		switch {
		case written.Type == gjson.String:
			if c.Arguments = json.RawMessage(written.Str); !json.Valid(c.Arguments) {
				c.Arguments = json.RawMessage(arguments.Raw)
			}
		case written.Exists():
			c.Arguments = r.forModel(written)
		}
		if c.Name == "" || arguments.Exists() && !arguments.IsObject() {
			return nil, fmt.Errorf("tool_calls[%d]: want a name and arguments that are a JSON object, got %q and %s", i, c.Name, clip(arguments.Raw))
		}
		out = append(out, c)
	}
	return out, nil
}

// unquoted reads a text that is JSON, or a value as Python prints it, as this value. It
// returns all other values as they are.
func unquoted(v gjson.Result) gjson.Result {
	if v.Type == gjson.String {
		if text, err := jsontext.Literal(v.Str); err == nil {
			return gjson.Parse(text)
		}
	}
	return v
}
