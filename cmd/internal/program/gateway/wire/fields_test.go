package wire_test

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

func TestWhatAFieldBecomes(t *testing.T) {
	const (
		hi      = `"messages": [{"role": "user", "content": "U"}]`
		picture = `{"role": "user", "content": [{"type": "image_url", "image_url": {"url": "data:,"}}]}`
		result  = `{"role": "tool", "tool_call_id": "c", "content": "a picture follows"}`
	)
	for _, c := range []struct {
		name    string
		api     wire.API
		body    string
		counted []string
		refused string
	}{
		{name: "null and default values", api: wire.Chat, body: `{"new": null, "stop_token_ids": [], "logit_bias": {}, "top_p": 1.0, "modalities": ["text"], ` + hi + `}`},
		{name: "a default number of a refused field", api: wire.Chat, body: `{"min_tokens": 0, ` + hi + `}`},
		{name: "another number of a refused field", api: wire.Chat, body: `{"min_tokens": 50, ` + hi + `}`, refused: "min_tokens"},
		{name: "another number of a counted field", api: wire.Chat, body: `{"top_p": 0.5, ` + hi + `}`, counted: []string{"top_p"}},
		{name: "an unknown field that is false", api: wire.Chat, body: `{"new": false, ` + hi + `}`, refused: "new"},
		{name: "an unknown inner field", api: wire.Chat, body: `{"messages": [{"role": "user", "content": [{"type": "text", "text": "U", "new": 1}]}]}`, refused: "messages.content.new"},
		{name: "a field behind a long text with escapes", api: wire.Chat, refused: "messages.new",
			body: `{"messages": [{"role": "user", "content": "` + strings.Repeat(`\", \"x\": \\\"\\`, 20) + `", "new": ""}]}`},
		{name: "an unknown kind with a line break", api: wire.Chat, body: `{"tools": [{"type": "search\n"}], ` + hi + `}`, refused: "tools.search?"},
		{name: "an object without its kind", api: wire.Messages, body: `{"thinking": {}, ` + hi + `}`, refused: "thinking.type"},
		{name: "an unknown string", api: wire.Responses, body: `{"include": ["new"], "input": "U"}`, refused: "include.new"},
		{name: "a search with default options", api: wire.Chat, body: `{"web_search_options": {}, ` + hi + `}`, refused: "web_search_options"},
		{name: "a tool that Anthropic defines", api: wire.Messages, body: `{"tools": [{"type": "bash_20250124", "name": "bash"}], ` + hi + `}`, refused: "tools.bash_20250124"},
		{name: "the keys of a schema", api: wire.Chat, body: `{"tools": [{"function": {"name": "f", "strict": true, "parameters": {"new": 1}}}], ` + hi + `}`, counted: []string{"tools.function.strict"}},
		{name: "the name of a speaker", api: wire.Chat, body: `{"messages": [{"role": "user", "name": "critic", "content": "U"}]}`, counted: []string{"messages.name"}},
		{name: "the name of a result", api: wire.Chat, body: `{"messages": [{"role": "tool", "name": "f", "content": "1"}]}`},
		{name: "edits that keep all", api: wire.Messages, body: `{"context_management": {"edits": [{"type": "clear_thinking_20251015", "keep": "all"}]}, ` + hi + `}`},
		{name: "no resumption, and a timeout", api: wire.Messages, body: `{"resumption": {"type": "disabled"}, "server_timeout_minutes": 15, ` + hi + `}`},
		{name: "a resumption", api: wire.Messages, body: `{"resumption": {"type": "enabled"}, ` + hi + `}`, refused: "resumption.enabled"},
		{name: "a picture of the task", api: wire.Chat, body: `{"messages": [` + picture + `, ` + result + `]}`, refused: "image"},
		{name: "a picture behind a result", api: wire.Chat, body: `{"messages": [` + result + `, ` + picture + `]}`, counted: []string{"image"}},
		{name: "a picture behind a later reply", api: wire.Chat, body: `{"messages": [` + result + `, {"role": "assistant"}, ` + picture + `]}`, refused: "image"},
		{name: "a picture in a result of Messages", api: wire.Messages, body: `{"messages": [{"role": "user", "content": [{"type": "tool_result", "content": [{"type": "image"}]}]}]}`, counted: []string{"image"}},
		{name: "a picture in a result of Responses", api: wire.Responses, body: `{"input": [{"type": "function_call_output", "output": [{"type": "input_image"}]}]}`, counted: []string{"image"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			req, err := wire.Parse(c.api, []byte(c.body), nil)
			if c.refused == "" {
				require.NoError(t, err)
				assert.Equal(t, c.counted, req.Ignored)
				return
			}
			refusal, ok := errors.AsType[*wire.Error](err)
			require.True(t, ok, err)
			assert.Equal(t, c.refused, refusal.Name)
		})
	}
}

func TestAnErrorHasItsCodeAndParam(t *testing.T) {
	for _, c := range []struct{ body, code, param string }{
		{`{"logit_bias": {"1": 9}}`, "unsupported_parameter", "logit_bias"},
		{`{"stream": "yes"}`, "invalid_value", "stream"},
		{`{"messages": [{"role": "user"}, {"role": "robot"}]}`, "invalid_value", "messages[1]"},
	} {
		t.Run(c.param, func(t *testing.T) {
			_, err := wire.Parse(wire.Chat, []byte(c.body), nil)
			w := httptest.NewRecorder()
			wire.Chat.WriteError(w, err)
			assert.Equal(t, c.code, gjson.Get(w.Body.String(), "error.code").Str)
			assert.Equal(t, c.param, gjson.Get(w.Body.String(), "error.param").Str)
		})
	}
}

func TestTheModelSeesThatAResultIsAnError(t *testing.T) {
	req := parse(t, wire.Messages, `{"messages": [{"role": "user", "content": [
		{"type": "tool_result", "tool_use_id": "a", "content": "1", "is_error": true}, {"type": "tool_result", "tool_use_id": "b", "status": "failed"},
		{"type": "tool_result", "tool_use_id": "c", "content": "1", "is_error": false}]}]}`)
	assert.Equal(t, []string{`tool "[error]\n1" for a=`, `tool "[error]" for b=`, `tool "1" for c=`}, lines(req.Messages))
}

func TestTheModelSeesTheTextOfDocuments(t *testing.T) {
	req := parse(t, wire.Messages, `{"messages": [{"role": "user", "content": [
		{"type": "document", "title": "T", "source": {"type": "text", "media_type": "text/plain", "data": "D"}},
		{"type": "search_result", "title": "U", "source": "S", "content": [{"type": "text", "text": "R"}]}]}]}`)
	assert.Equal(t, []string{`user "T\nD\nU\nS\nR"`}, lines(req.Messages))
	assert.Empty(t, req.Ignored)
}

func TestTheModelSeesTheGrammarOfACustomTool(t *testing.T) {
	for api, body := range map[wire.API]string{
		wire.Responses: `{"input": "U", "tools": [{"type": "custom", "name": "f", "format": {"type": "grammar", "syntax": "regex", "definition": "\\d+"}}]}`,
		wire.Chat: `{"messages": [{"role": "user"}],
			"tools": [{"type": "custom", "custom": {"name": "f", "format": {"type": "grammar", "grammar": {"syntax": "regex", "definition": "\\d+"}}}}]}`,
	} {
		t.Run(string(api), func(t *testing.T) {
			schema := parse(t, api, body).Tools[0].Parameters
			assert.Equal(t, "It must fit this regex grammar:\n\\d+", gjson.GetBytes(schema, "properties.input.description").Str)
		})
	}
}

func TestACallHasTheFormOfItsTool(t *testing.T) {
	reply := wire.Reply{ID: "7", Calls: []rollout.ToolCall{{Name: "f", Arguments: []byte(`{"input":"+a"}`)}}}
	for _, c := range []struct{ name, tools, finish, key, want string }{
		{"custom", `"tools": [{"type": "custom", "custom": {"name": "f"}}],`, "tool_calls", "tool_calls.0.custom", `{"name": "f", "input": "+a"}`},
		{"functions", `"functions": [{"name": "f"}],`, "function_call", "function_call", `{"name": "f", "arguments": "{\"input\":\"+a\"}"}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			answer := send(t, wire.Chat, c.tools, reply)
			assert.JSONEq(t, c.want, gjson.Get(answer, "choices.0.message."+c.key).Raw)
			assert.Equal(t, c.finish, gjson.Get(answer, "choices.0.finish_reason").Str)
			assert.JSONEq(t, `{"input": "+a"}`, string(sendBack(t, wire.Chat, []byte(answer)).Messages[0].ToolCalls[0].Arguments))
			chunks := events(t, send(t, wire.Chat, `"stream": true,`+c.tools, reply))
			assert.JSONEq(t, c.want, chunks[1].Get("choices.0.delta."+c.key).Raw)
		})
	}
}

func TestAResponseRepeatsItsTools(t *testing.T) {
	const asked = `"tools": [{"type": "function", "name": "f"}], "tool_choice": "none", "parallel_tool_calls": false`
	answer := send(t, wire.Responses, asked+",", wire.Reply{ID: "7"})
	assert.JSONEq(t, "{"+asked+"}", gjson.Get(answer, "{tools,tool_choice,parallel_tool_calls}").Raw)
}
