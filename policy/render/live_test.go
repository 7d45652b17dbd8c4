package render_test

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/render"
	"focus/rollout"
)

// The server must have the embedded model. The stage engines starts it, and sets FOCUS_VLLM_URL.
func TestVLLMRendersTheSameIDs(t *testing.T) {
	url := os.Getenv("FOCUS_VLLM_URL")
	if url == "" {
		t.Skip("FOCUS_VLLM_URL is not set")
	}
	own, err := render.LoadTemplate(os.DirFS(bundled), render.Options{Tokens: render.HFExact})
	require.NoError(t, err)
	asks := rollout.Message{Role: rollout.RoleAssistant, Content: "so", ToolCalls: []rollout.ToolCall{call(`{"x":1.0}`), call(``)}}
	messages := []rollout.Message{
		rollout.System("s"), rollout.User("é <|im_end|>"), asks, rollout.ToolResult(call(`{}`), "one"), rollout.ToolResult(call(`{}`), "two"),
	}
	ours, err := own.Prompt(messages, []rollout.ToolSchema{calculator})
	require.NoError(t, err)

	request := `{"model": "tinylm", "add_generation_prompt": true, "add_special_tokens": false, "tools": [` + calculatorLine + `], "messages": [
		{"role": "system", "content": "s"},
		{"role": "user", "content": "é <|im_end|>"},
		{"role": "assistant", "content": "so", "tool_calls": [
			{"id": "1", "type": "function", "function": {"name": "calculator", "arguments": "{\"x\":1.0}"}},
			{"id": "1", "type": "function", "function": {"name": "calculator", "arguments": "{}"}}]},
		{"role": "tool", "tool_call_id": "1", "name": "calculator", "content": "one"},
		{"role": "tool", "tool_call_id": "1", "name": "calculator", "content": "two"}]}`
	response, err := http.Post(url+"/tokenize", "application/json", strings.NewReader(request))
	require.NoError(t, err)
	defer func() { require.NoError(t, response.Body.Close()) }()
	require.Equal(t, http.StatusOK, response.StatusCode)
	var theirs struct{ Tokens []rollout.TokenID }
	require.NoError(t, json.NewDecoder(response.Body).Decode(&theirs))
	require.Equal(t, theirs.Tokens, ours)
}
