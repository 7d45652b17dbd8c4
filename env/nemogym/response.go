package nemogym

import (
	"fmt"

	"focus/internal/turn/content"
	"focus/rollout"
)

// response is a reply of OpenAI's Responses API, the form in which a server reads a rollout.
type response struct {
	ID                string            `json:"id"`
	CreatedAt         int               `json:"created_at"`
	Model             string            `json:"model"`
	Object            string            `json:"object"`
	Output            []item            `json:"output"`
	ParallelToolCalls bool              `json:"parallel_tool_calls"`
	ToolChoice        string            `json:"tool_choice"`
	Tools             []string          `json:"tools"`
	Status            string            `json:"status"`
	Incomplete        map[string]string `json:"incomplete_details"`
	Usage             map[string]any    `json:"usage"`
}

// responseOf returns what the agents of NeMo-Gym send. Cached and reasoning tokens are not counted apart.
func responseOf(output []item, r content.Sampled) response {
	out := response{
		ID: "focus", Model: "focus", Object: "response", Output: output, ParallelToolCalls: true, ToolChoice: "auto", Tools: []string{},
		Status: "completed", Usage: map[string]any{
			"input_tokens": r.PromptTokens, "output_tokens": r.Tokens, "total_tokens": r.PromptTokens + r.Tokens,
			"input_tokens_details": map[string]any{"cached_tokens": nil}, "output_tokens_details": map[string]any{"reasoning_tokens": nil},
		},
	}
	if r.Cut {
		out.Status, out.Incomplete = "incomplete", map[string]string{"reason": "max_output_tokens"}
	}
	return out
}

// withReasoning appends the item for the reasoning of a reply, if it has any.
func withReasoning(out []item, text string) []item {
	if text == "" {
		return out
	}
	return append(out, item{Type: "reasoning", ID: fmt.Sprintf("rs_%d", len(out)), Summary: []map[string]string{{"type": "summary_text", "text": text}}})
}

// item is a message, reasoning, a call or the result of a call.
type item struct {
	Type    string              `json:"type"`
	ID      string              `json:"id,omitempty"`
	Role    string              `json:"role,omitempty"`
	Status  string              `json:"status,omitempty"`
	Content any                 `json:"content,omitempty"`
	Summary []map[string]string `json:"summary,omitempty"`
	// CallID joins a call and its result.
	CallID    string  `json:"call_id,omitempty"`
	Name      string  `json:"name,omitempty"`
	Arguments string  `json:"arguments,omitempty"`
	Output    *string `json:"output,omitempty"`
}

type part struct {
	Type        string   `json:"type"`
	Text        string   `json:"text"`
	Annotations []string `json:"annotations"`
}

func replyItem(text string, n int) item {
	return item{
		Type: "message", ID: fmt.Sprintf("msg_%d", n), Role: "assistant", Status: "completed",
		Content: []part{{Type: "output_text", Text: text, Annotations: []string{}}},
	}
}

func callItem(name string, arguments []byte, n int) item {
	return item{Type: "function_call", ID: fmt.Sprintf("fc_%d", n), Status: "completed", CallID: callID(n), Name: name, Arguments: string(arguments)}
}

// callID returns the id of a call. Those of the model may be missing or the same twice.
func callID(n int) string { return fmt.Sprintf("call_%d", n) }

// items returns a conversation in the form of the Responses API.
func items(completion []rollout.Message) []item {
	out := []item{}
	calls, results := 0, 0
	for _, m := range completion {
		switch m.Role {
		case rollout.RoleAssistant:
			out = withReasoning(out, m.Reasoning)
			if m.Content != "" || len(m.ToolCalls) == 0 && m.Reasoning == "" {
				out = append(out, replyItem(m.Content, len(out)))
			}
			for _, c := range m.ToolCalls {
				out = append(out, callItem(c.Name, c.Arguments, calls))
				calls++
			}
		case rollout.RoleTool:
			// Each call has one result, in the order of the calls.
			out = append(out, item{Type: "function_call_output", CallID: callID(results), Output: &m.Content})
			results++
		default:
			out = append(out, item{Type: "message", Role: string(m.Role), Content: m.Content})
		}
	}
	return out
}
