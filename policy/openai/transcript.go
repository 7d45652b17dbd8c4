package openai

import (
	"encoding/json"
	"slices"

	"focus/rollout"
)

// roleTools is the role of a pseudo-message at the start of a prompt, which holds the tools as JSON.
const roleTools rollout.Role = "tools"

// appendPrompt appends the ids of some messages, and the header of the assistant's reply to them.
func (v vocabulary) appendPrompt(t rollout.Tokens, messages []rollout.Message) rollout.Tokens {
	t = v.appendMessages(t, messages)
	return t.Append(v.appendHead(nil, rollout.Message{Role: rollout.RoleAssistant})...)
}

func (v vocabulary) appendMessages(t rollout.Tokens, messages []rollout.Message) rollout.Tokens {
	var ids []rollout.TokenID
	for _, m := range messages {
		ids = v.appendReasoning(v.appendHead(ids, m), m)
		for text, p := range m.Parts() {
			ids = v.appendText(ids, text)
			if p != nil {
				t = appendPicture(t.Append(ids...), *p)
				ids = nil
			}
		}
		ids = append(v.appendCalls(ids, m), markEnd)
	}
	return t.Append(ids...)
}

func (v vocabulary) appendHead(ids []rollout.TokenID, m rollout.Message) []rollout.TokenID {
	ids = v.appendText(append(ids, markRole), string(m.Role))
	if m.ToolCallID != "" {
		ids = v.appendText(append(ids, markResultOf), m.ToolCallID)
	}
	return append(ids, markContent)
}

// appendBody appends the ids of a reply's reasoning, content and tool calls. A reply has no images.
func (v vocabulary) appendBody(ids []rollout.TokenID, m rollout.Message) []rollout.TokenID {
	return v.appendCalls(v.appendText(v.appendReasoning(ids, m), m.Content), m)
}

func (v vocabulary) appendReasoning(ids []rollout.TokenID, m rollout.Message) []rollout.TokenID {
	if m.Reasoning == "" {
		return ids
	}
	return append(v.appendText(append(ids, markReasoning), m.Reasoning), markReasoningEnd)
}

func (v vocabulary) appendCalls(ids []rollout.TokenID, m rollout.Message) []rollout.TokenID {
	for _, call := range m.ToolCalls {
		ids = v.appendText(append(ids, markCall), call.ID)
		ids = v.appendText(append(ids, markName), call.Name)
		ids = append(v.appendText(append(ids, markArguments), string(call.Arguments)), markCallEnd)
	}
	return ids
}

// messages decodes the complete messages from the ids of a prompt.
func (v vocabulary) messages(prompt rollout.Tokens) (out []rollout.Message, err error) {
	ids := prompt.Slice()
	for n := slices.Index(ids, markEnd); n >= 0; n = slices.Index(ids, markEnd) {
		m, _ := v.message(ids[:n])
		out = append(out, m)
		ids = ids[n+1:]
	}
	return out, fillPictures(out, prompt)
}

// message decodes one message or reply from its ids, and returns the spans of its tool calls. For images it sets only
// their positions.
func (v vocabulary) message(ids []rollout.TokenID) (m rollout.Message, calls []rollout.Span) {
	var call rollout.ToolCall
	mark := markContent
	from := 0
	callStart := 0
	for i, id := range append(slices.Clip(ids), markEnd) {
		if id < markRole {
			continue
		}
		switch text, _ := v.decode(ids[from:i]); mark {
		case markRole:
			m.Role = rollout.Role(text)
		case markResultOf:
			m.ToolCallID = text
		case markReasoning:
			m.Reasoning = text
		case markCall:
			call.ID = text
			callStart = from - 1
		case markName:
			call.Name = text
		case markArguments:
			call.Arguments = json.RawMessage(text)
			m.ToolCalls = append(m.ToolCalls, call)
			calls = append(calls, rollout.Span{Start: callStart, End: i + 1})
		default:
			m.Content += text
		}
		if id == markPicture {
			m = m.WithPicture(rollout.Picture{})
		}
		mark = id
		from = i + 1
	}
	return m, calls
}
