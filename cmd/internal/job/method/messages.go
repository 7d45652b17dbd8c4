package method

import (
	"cmp"
	"encoding/json"

	"focus/internal/turn/content"
	"focus/rollout"
)

// pictureScheme begins the URL that Python sees for an image. The image's hash follows it, and its bytes stay in focus.
const pictureScheme = "picture:"

// chatMessage is a message in the form of OpenAI's chat API. Its content is a text or a list of parts.
type chatMessage[Content any] struct {
	Role       rollout.Role `json:"role"`
	Content    Content      `json:"content"`
	Reasoning  string       `json:"reasoning_content,omitempty"`
	ToolCalls  []chatCall   `json:"tool_calls,omitempty"`
	ToolCallID string       `json:"tool_call_id,omitempty"`
	Name       string       `json:"name,omitempty"`
}

type chatCall struct {
	ID       string       `json:"id"`
	Type     string       `json:"type"`
	Function chatFunction `json:"function"`
}

type chatFunction struct {
	Name      string `json:"name"`
	Arguments string `json:"arguments"`
}

// forPython converts messages to the format of OpenAI's chat API, in which the user's Python code gets them.
func forPython(messages []rollout.Message) []chatMessage[any] {
	out := make([]chatMessage[any], len(messages))
	for i, m := range messages {
		m = m.Whole()
		out[i] = chatMessage[any]{Role: m.Role, Content: contentOf(m), Reasoning: m.Reasoning, ToolCallID: m.ToolCallID, Name: m.Name}
		for _, c := range m.ToolCalls {
			out[i].ToolCalls = append(out[i].ToolCalls, chatCall{c.ID, "function", chatFunction{c.Name, cmp.Or(string(c.Arguments), "{}")}})
		}
	}
	return out
}

func contentOf(m rollout.Message) any {
	if len(m.Pictures) == 0 {
		return m.Content
	}
	var parts []content.Part
	for text, p := range m.Parts() {
		if text != "" {
			parts = append(parts, content.Part{Type: "text", Text: text})
		}
		if p != nil {
			parts = append(parts, content.Part{Type: "image_url", ImageURL: &content.ImageURL{URL: pictureScheme + p.SHA256}})
		}
	}
	return parts
}

// rowOf returns the row of a task as a JSON object. For a task that a built-in environment has generated, it returns
// the task's description.
func rowOf(t *rollout.Task) json.RawMessage {
	for _, row := range []json.RawMessage{t.Row, t.Meta} {
		if len(row) > 0 && row[0] == '{' {
			return row
		}
	}
	return json.RawMessage("{}")
}
