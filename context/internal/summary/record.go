package summary

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"focus/internal/pyjson"
	"focus/rollout"
)

// ToolResultMaxChars is the most characters of a tool result that [Record] shows.
const ToolResultMaxChars = 2000

// Transcript writes each message of a conversation as text, for the notes of a fold. It leaves out
// reasoning, as most chat templates do for earlier messages. Its format differs from that
// of [Record], and the embedded policy was trained on both.
func Transcript(messages []rollout.Message) []string {
	parts := make([]string, 0, len(messages))
	for _, m := range messages {
		head := string(m.Role)
		if m.Name != "" {
			head += " " + m.Name
		}
		lines := []string{"[" + head + "]"}
		if m.Content != "" {
			lines = append(lines, m.Content)
		}
		for _, c := range m.ToolCalls {
			lines = append(lines, fmt.Sprintf("calls %s %s", c.Name, c.Arguments))
		}
		parts = append(parts, strings.Join(lines, "\n"))
	}
	return parts
}

// Record writes a conversation as parts of a text, for the summary of its older part. It leaves out
// system messages and reasoning, and cuts long tool results.
func Record(messages []rollout.Message) []string { return recordWith(messages, cutChars) }

// RecordWithEnds is [Record] with both ends of a long tool result. An error often stands in its last line.
func RecordWithEnds(messages []rollout.Message) []string { return recordWith(messages, cutMiddleChars) }

func recordWith(messages []rollout.Message, cut func(text string, limit int) string) []string {
	var parts []string
	add := func(label, text string) {
		if text != "" {
			parts = append(parts, label+": "+text)
		}
	}
	for _, m := range messages {
		switch m.Role {
		case rollout.RoleUser:
			add("[User]", m.Content)
		case rollout.RoleAssistant:
			add("[Assistant]", m.Content)
			calls := make([]string, len(m.ToolCalls))
			for i, c := range m.ToolCalls {
				calls[i] = callText(c)
			}
			add("[Assistant tool calls]", strings.Join(calls, "; "))
		case rollout.RoleTool:
			text := m.Content
			if !m.Summary { // the notes of a guided fold are all that is left of the earlier turns
				text = cut(text, ToolResultMaxChars)
			}
			add("[Tool result]", text)
		}
	}
	return parts
}

// callText writes a call as name(key=value, …), with the arguments in their order.
func callText(c rollout.ToolCall) string {
	var fields []string
	dec := json.NewDecoder(bytes.NewReader(c.Arguments))
	if t, err := dec.Token(); err == nil && t == json.Delim('{') {
		for dec.More() {
			key, err := dec.Token()
			if err != nil {
				break
			}
			var value json.RawMessage
			if dec.Decode(&value) != nil {
				break
			}
			fields = append(fields, fmt.Sprintf("%s=%s", key, compactJSON(value, pyjson.ASCII)))
		}
	}
	return c.Name + "(" + strings.Join(fields, ", ") + ")"
}

func cutMiddleChars(text string, limit int) string {
	chars := []rune(text)
	if len(chars) <= limit {
		return text
	}
	return fmt.Sprintf("%s\n\n[... %d characters more ...]\n\n%s", string(chars[:limit/2]), len(chars)-limit, string(chars[len(chars)-limit/2:]))
}

func cutChars(text string, limit int) string {
	n := 0
	for at := range text {
		if n == limit {
			rest := len([]rune(text[at:]))
			return fmt.Sprintf("%s\n\n[... and %d characters more]", text[:at], rest)
		}
		n++
	}
	return text
}
