package chatapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	openai "github.com/sashabaranov/go-openai"
	"github.com/tidwall/gjson"

	"focus/rollout"
)

// object is a part of a request. Its keys are sent in sorted order, which a chat template can show to the model.
type object = map[string]any

// wireMessages returns a conversation that an API accepts. APIs refuse a call without a result and
// a result without a call, which a failed call or a compaction leaves behind. These become text.
func (c *Client) wireMessages(messages []rollout.Message) (out []object) {
	for i := 0; i < len(messages); i++ {
		m := messages[i]
		if results := messages[i+1 : min(len(messages), i+1+len(m.ToolCalls))]; answered(m.ToolCalls, results) {
			out = c.appendCalls(out, m, results)
			i += len(results)
			continue
		}
		if m.Role == rollout.RoleTool {
			m.Role = rollout.RoleUser
		}
		m.Content = InWords(m)
		if m.Role == rollout.RoleUser {
			out = append(out, object{"role": m.Role, "content": contentOf(m)})
			continue
		}
		out = append(out, object{"role": m.Role, "content": m.TextWith(movedPicture)})
		out = appendMoved(out, []rollout.Message{m})
	}
	return out
}

func answered(calls []rollout.ToolCall, results []rollout.Message) bool {
	for i, call := range calls {
		if i >= len(results) || results[i].Role != rollout.RoleTool || !WellFormed(call) {
			return false
		}
	}
	return len(calls) > 0
}

// appendCalls appends a message with calls, and their results. Only such a message carries its
// reasoning, because the model goes on from there.
func (c *Client) appendCalls(out []object, m rollout.Message, results []rollout.Message) []object {
	reasoning := "reasoning_content"
	if c.shortReasoning.Load() {
		reasoning = "reasoning"
	}
	head, calls := object{"role": m.Role, "content": m.TextWith(movedPicture), reasoning: m.Reasoning}, []object{}
	maps.DeleteFunc(head, func(_ string, v any) bool { return v == "" })
	out = append(out, head)
	results = slices.Clone(results)
	sent := []rollout.Message{m}
	for _, call := range m.ToolCalls {
		i := max(0, slices.IndexFunc(results, func(r rollout.Message) bool { return r.ToolCallID == call.ID }))
		if call.ID == "" {
			call.ID = fmt.Sprintf("call%05d", len(out))
		}
		calls = append(calls, object{"id": call.ID, "type": openai.ToolTypeFunction, "function": object{"name": call.Name, "arguments": string(call.Arguments)}})
		out = append(out, object{"role": openai.ChatMessageRoleTool, "content": results[i].TextWith(movedPicture), "tool_call_id": call.ID})
		sent = append(sent, results[i])
		results = slices.Delete(results, i, i+1)
	}
	head["tool_calls"] = calls
	// No message may stand between the results of one reply, so their pictures come after the last one.
	return appendMoved(out, sent)
}

// WellFormed reports whether a call has a name, and a JSON object as its arguments.
func WellFormed(call rollout.ToolCall) bool {
	return call.Name != "" && json.Valid(call.Arguments) && gjson.ParseBytes(call.Arguments).IsObject()
}

// InWords returns the content of a message, with its calls as text.
func InWords(m rollout.Message) string {
	for _, call := range m.ToolCalls {
		m.Content += fmt.Sprintf("\n%s(%s)", call.Name, string(call.Arguments))
	}
	return m.Content
}

func wireTools(tools []rollout.ToolSchema) []openai.Tool {
	out := make([]openai.Tool, len(tools))
	for i, t := range tools {
		if !gjson.ParseBytes(t.Parameters).IsObject() {
			t.Parameters = []byte(`{"type": "object", "properties": {}}`)
		}
		out[i] = openai.Tool{Type: openai.ToolTypeFunction, Function: &openai.FunctionDefinition{Name: t.Name, Description: t.Description, Parameters: t.Parameters}}
	}
	return out
}
