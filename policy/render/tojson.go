package render

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"focus/internal/text/pyjson"
	"focus/rollout"
)

// maxDepth limits the nesting of JSON from tools and models.
const maxDepth = 256

// toolJSON returns a tool on one line, in the form that Hugging Face templates get.
func toolJSON(t rollout.ToolSchema) (string, error) {
	parameters, err := pythonJSON(t.Parameters)
	if err != nil {
		return "", fmt.Errorf("render tool %s: parameters: %w", t.Name, err)
	}
	return `{"type": "function", "function": {"name": ` + pythonString(t.Name) +
		`, "description": ` + pythonString(t.Description) + `, "parameters": ` + parameters + `}}`, nil
}

// pythonJSON writes JSON as Python's json.loads followed by
// json.dumps(ensure_ascii=False) does, which is the tojson of Hugging Face. Empty input
// is an empty object.
func pythonJSON(raw []byte) (string, error) {
	if len(bytes.TrimSpace(raw)) == 0 {
		return "{}", nil
	}
	dec := json.NewDecoder(bytes.NewReader(raw))
	out, err := pyjson.Format{MaxDepth: maxDepth}.Append(make([]byte, 0, 2*len(raw)), dec)
	if err != nil {
		return "", err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return "", errors.New("more than one JSON value")
	}
	return string(out), nil
}

// pythonString returns json.dumps of a string without ASCII escapes.
func pythonString(s string) string {
	var buf [128]byte // a name or a short description needs no other memory than the result
	return string(pyjson.AppendString(buf[:0], s, pyjson.Unicode))
}
