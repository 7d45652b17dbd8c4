package rollout

import (
	"encoding/json"
	"slices"
	"strings"
)

// Role says who speaks in a message.
type Role string

const (
	RoleSystem    Role = "system"
	RoleUser      Role = "user"
	RoleAssistant Role = "assistant"
	RoleTool      Role = "tool"
)

// Message is one entry of the conversation, in the form that Hugging Face chat
// templates and OpenAI-compatible servers share.
type Message struct {
	Role    Role   `json:"role"`
	Content string `json:"content"`
	// Pictures stand in Content, in order. Code that changes Content must move their offsets; see
	// [Message.Parts] and [Message.WithContentOf]. A reply of the model has none.
	Pictures []PlacedPicture `json:"pictures,omitempty"`
	// Reasoning is the text of the think block, without its markers.
	Reasoning string     `json:"reasoning_content,omitempty"`
	ToolCalls []ToolCall `json:"tool_calls,omitempty"`
	// ToolCallID is the id of the call that this message answers.
	ToolCallID string `json:"tool_call_id,omitempty"`
	// Name is the tool that this result comes from.
	Name string `json:"name,omitempty"`
	// Sampled holds the ids that the policy sampled for this message, with the id
	// that ended it. It is nil when the message was not sampled. A renderer uses
	// these ids and never encodes the text again.
	Sampled []TokenID `json:"-"`
	// Earlier holds the previous segments of a reply that is sampled in several
	// requests. Only the last message has it. See [Message.Whole].
	Earlier *Message `json:"-"`
	// Summary marks a message that a context manager has put in the place of others, and Masked an observation whose
	// content it has removed. So the next manager takes neither for something that the environment has said.
	Summary bool `json:"-"`
	Masked  bool `json:"-"`
}

// Whole returns the message with all its segments joined.
func (m Message) Whole() Message {
	if m.Earlier == nil {
		return m
	}
	var parts []*Message
	for part := &m; part != nil; part = part.Earlier {
		parts = append(parts, part)
	}
	slices.Reverse(parts)
	var content, reasoning strings.Builder
	out := Message{Role: m.Role}
	for _, part := range parts {
		content.WriteString(part.Content)
		reasoning.WriteString(part.Reasoning)
		out.ToolCalls = append(out.ToolCalls, part.ToolCalls...)
		out.Sampled = append(out.Sampled, part.Sampled...)
	}
	out.Content, out.Reasoning = content.String(), reasoning.String()
	return out
}

// ToolCall is one call of an assistant message.
type ToolCall struct {
	ID   string `json:"id,omitempty"`
	Name string `json:"name"`
	// Arguments is the JSON object as the model wrote it, with the same key order
	// and number format.
	Arguments json.RawMessage `json:"arguments"`
}

// ToolSchema describes a tool to the model.
type ToolSchema struct {
	Name        string `json:"name"`
	Description string `json:"description"`
	// Parameters is a JSON schema of an object.
	Parameters json.RawMessage `json:"parameters"`
}

// User is a user message.
func User(content string) Message { return Message{Role: RoleUser, Content: content} }

// System is a system message.
func System(content string) Message { return Message{Role: RoleSystem, Content: content} }

// Assistant is an assistant message of plain text that was not sampled.
func Assistant(content string) Message { return Message{Role: RoleAssistant, Content: content} }

// ToolResult is the answer to a call.
func ToolResult(call ToolCall, content string) Message {
	return Message{Role: RoleTool, Content: content, ToolCallID: call.ID, Name: call.Name}
}
