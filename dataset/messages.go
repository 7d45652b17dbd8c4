package dataset

import (
	"bytes"
	"slices"

	"github.com/goccy/go-json"

	"focus/internal/turn/content"
	"focus/rollout"
)

// message is an entry of the column messages, in the form that chat templates read.
type message struct {
	rollout.Message
	ToolCalls []toolCall `json:"tool_calls,omitempty"`
}

type toolCall struct {
	ID       string    `json:"id,omitempty"`
	Type     string    `json:"type"`
	Function *function `json:"function,omitempty"`
	// Name and Arguments are used by formats 1 and 2 instead of Function.
	Name      string          `json:"name,omitempty"`
	Arguments json.RawMessage `json:"arguments,omitempty"`
}

type function struct {
	Name      string          `json:"name"`
	Arguments json.RawMessage `json:"arguments"`
}

// tool is an entry of the column tools.
type tool struct {
	Type     string             `json:"type"`
	Function rollout.ToolSchema `json:"function"`
}

// conversation returns the messages that the last turn of a row has as its context. It
// returns nil for a fold, which has a conversation of its own.
func conversation(s rollout.State, last *rollout.Turn) []rollout.Message {
	if last.Tag != rollout.TagTask || last.Covers <= 0 {
		return nil
	}
	if last.Conversation != nil {
		return shownIn(last.Conversation).AppendTo(nil)
	}
	all, ok := s.Conversation(last.ContextVersion)
	if !ok || all.Len() < last.Covers {
		return nil
	}
	return all.Truncate(last.Covers).AppendTo(nil)
}

// shownIn returns the messages of a conversation as the model has seen them.
func shownIn(c *rollout.Conversation) rollout.List[rollout.Message] {
	if c.Shown.Len() > 0 {
		return c.Shown
	}
	return c.Messages
}

// encodeMessages writes a conversation. Tool arguments that are not JSON become a string.
func encodeMessages(list []rollout.Message) (json.RawMessage, error) {
	out := make([]message, len(list))
	for i, m := range list {
		out[i].Message = m
		for _, c := range jsonCalls(m.ToolCalls) {
			out[i].ToolCalls = append(out[i].ToolCalls, toolCall{ID: c.ID, Type: "function", Function: &function{c.Name, c.Arguments}})
		}
	}
	return marshal(out)
}

// decodeMessages reads the column messages of any format.
func decodeMessages(text json.RawMessage) ([]rollout.Message, error) {
	var list []message
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, err
	}
	out := make([]rollout.Message, len(list))
	for i, m := range list {
		out[i] = m.Message
		for _, c := range m.ToolCalls {
			if c.Function != nil {
				c.Name, c.Arguments = c.Function.Name, c.Function.Arguments
			}
			out[i].ToolCalls = append(out[i].ToolCalls, rollout.ToolCall{ID: c.ID, Name: c.Name, Arguments: c.Arguments})
		}
	}
	return out, nil
}

// rewritten writes messages again if they have tool calls, whose form differs between formats.
// It returns text that it cannot read as it is.
func rewritten(text json.RawMessage, write func([]rollout.Message) (json.RawMessage, error)) json.RawMessage {
	if !bytes.Contains(text, []byte(`"tool_calls"`)) {
		return text
	}
	list, err := decodeMessages(text)
	if err != nil {
		return text
	}
	out, err := write(list)
	if err != nil {
		return text
	}
	return out
}

// inFormat1 writes messages as formats 1 and 2 do. Up to format 3 the digest uses this form, so that equal runs
// have the same digest in all formats.
func inFormat1(list []rollout.Message) (json.RawMessage, error) { return marshal(list) }

func jsonCalls(calls []rollout.ToolCall) []rollout.ToolCall {
	var out []rollout.ToolCall
	for _, c := range calls {
		if tooDeep(c.Arguments) || !json.Valid(c.Arguments) {
			text, err := marshal(string(c.Arguments))
			if err != nil {
				text = []byte(`""`)
			}
			c.Arguments = text
		}
		out = append(out, c)
	}
	return out
}

// toolColumn lets the rows of a tree share the JSON of equal tools.
type toolColumn struct{ known []encodedTools }

type encodedTools struct {
	tools []rollout.ToolSchema
	text  json.RawMessage
}

func (c *toolColumn) of(tools []rollout.ToolSchema) (json.RawMessage, error) {
	for _, known := range slices.Backward(c.known) {
		if content.SameTools(known.tools, tools) {
			return known.text, nil
		}
	}
	text, err := encodeTools(tools)
	if err == nil {
		c.known = append(c.known, encodedTools{tools, text})
	}
	return text, err
}

// encodeTools writes the tools that the model has, or nil if it has none.
func encodeTools(tools []rollout.ToolSchema) (json.RawMessage, error) {
	if len(tools) == 0 {
		return nil, nil
	}
	out := make([]tool, len(tools))
	for i, t := range tools {
		if len(bytes.TrimSpace(t.Parameters)) == 0 {
			t.Parameters = json.RawMessage("{}")
		}
		out[i] = tool{"function", t}
	}
	return marshal(out)
}
