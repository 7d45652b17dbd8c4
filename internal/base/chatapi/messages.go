package chatapi

import (
	"encoding/json"
	"fmt"
	"slices"

	openai "github.com/sashabaranov/go-openai"
	"github.com/tidwall/gjson"

	"focus/rollout"
)

// wireMessages returns a conversation that an API accepts. APIs refuse a call without a result and
// a result without a call, which a failed call or a compaction leaves behind. These become text.
func wireMessages(messages []rollout.Message) []openai.ChatCompletionMessage {
	var out []openai.ChatCompletionMessage
	for i := 0; i < len(messages); i++ {
		m := messages[i]
		if results := messages[i+1 : min(len(messages), i+1+len(m.ToolCalls))]; answered(m.ToolCalls, results) {
			out = appendCalls(out, m, results)
			i += len(results)
			continue
		}
		if m.Role == rollout.RoleTool {
			m.Role = rollout.RoleUser
		}
		out = append(out, openai.ChatCompletionMessage{Role: string(m.Role), Content: InWords(m)})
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
func appendCalls(out []openai.ChatCompletionMessage, m rollout.Message, results []rollout.Message) []openai.ChatCompletionMessage {
	at := len(out)
	out = append(out, openai.ChatCompletionMessage{Role: string(m.Role), Content: m.Content, ReasoningContent: m.Reasoning})
	results = slices.Clone(results)
	for _, call := range m.ToolCalls {
		i := max(0, slices.IndexFunc(results, func(r rollout.Message) bool { return r.ToolCallID == call.ID }))
		if call.ID == "" {
			call.ID = fmt.Sprintf("call%05d", len(out))
		}
		out[at].ToolCalls = append(out[at].ToolCalls, openai.ToolCall{
			ID: call.ID, Type: openai.ToolTypeFunction, Function: openai.FunctionCall{Name: call.Name, Arguments: string(call.Arguments)},
		})
		out = append(out, openai.ChatCompletionMessage{Role: openai.ChatMessageRoleTool, Content: results[i].Content, ToolCallID: call.ID})
		results = slices.Delete(results, i, i+1)
	}
	return out
}

// WellFormed reports whether a call has a name, and a JSON object as its arguments.
func WellFormed(call rollout.ToolCall) bool {
	return call.Name != "" && json.Valid(call.Arguments) && gjson.ParseBytes(call.Arguments).IsObject()
}

// InWords returns the content of a message, with its calls as text.
func InWords(m rollout.Message) string {
	for _, call := range m.ToolCalls {
		m.Content += fmt.Sprintf("\n%s(%s)", call.Name, call.Arguments)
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
