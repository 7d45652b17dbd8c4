package summary

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"focus/internal/text/pyjson"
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
			lines = append(lines, fmt.Sprintf("calls %s %s", c.Name, string(c.Arguments)))
		}
		parts = append(parts, strings.Join(lines, "\n"))
	}
	return parts
}

// Record writes a conversation as parts of a text, for the summary of its older part. It leaves out
// system messages and reasoning, and cuts long tool results.
func Record(messages []rollout.Message) []string { return LongResults{}.Record(messages) }

// LongResults says how a record cuts a tool result of more than [ToolResultMaxChars].
type LongResults struct {
	// KeepEnd keeps both ends, and not only the beginning. An error often stands in the last line.
	KeepEnd bool
	// Mark stands for the missing part, with its size in place of {characters}. Empty means the built-in text.
	Mark string
}

// Record is like the function [Record].
func (l LongResults) Record(messages []rollout.Message) []string {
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
			if IsCutInRecord(m) {
				text = l.cut(text)
			}
			add("[Tool result]", text)
		}
	}
	return parts
}

// IsCutInRecord reports whether a record shows only a part of a message.
func IsCutInRecord(m rollout.Message) bool {
	// The notes of a guided fold stay whole, because they are all that is left of the earlier turns.
	return m.Role == rollout.RoleTool && !m.Summary && utf8.RuneCountInString(m.Content) > ToolResultMaxChars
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

func (l LongResults) cut(text string) string {
	missing := utf8.RuneCountInString(text) - ToolResultMaxChars
	mark := func(builtIn string) string {
		return strings.ReplaceAll(cmp.Or(l.Mark, builtIn), "{characters}", strconv.Itoa(missing))
	}
	if l.KeepEnd {
		chars := []rune(text)
		const half = ToolResultMaxChars / 2
		return Join([]string{string(chars[:half]), mark("[... {characters} characters more ...]"), string(chars[len(chars)-half:])})
	}
	end := 0
	for range ToolResultMaxChars {
		_, size := utf8.DecodeRuneInString(text[end:])
		end += size
	}
	return Join([]string{text[:end], mark("[... and {characters} characters more]")})
}
