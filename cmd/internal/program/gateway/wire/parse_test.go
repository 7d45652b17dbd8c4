package wire_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
	"focus/cmd/internal/program/gateway/wire/wiretest"
	"focus/rollout"
)

var apis = []wire.API{wire.Chat, wire.Messages, wire.Responses}

// lines shows each message in one line.
func lines(messages []wire.Message) []string {
	var out []string
	for _, m := range messages {
		line := fmt.Sprintf("%s %q", m.Role, m.Content)
		if m.Reasoning != "" {
			line += " thinks " + m.Reasoning
		}
		for _, c := range m.ToolCalls {
			line += fmt.Sprintf(" %s=%s%s", c.ID, c.Name, c.Arguments)
		}
		if m.ToolCallID != "" {
			line += " for " + m.ToolCallID + "=" + m.Name
		}
		if m.ReplyID != "" {
			line += " #" + m.ReplyID
		}
		out = append(out, line)
	}
	return out
}

func parse(t testing.TB, api wire.API, body string) *wire.Request {
	t.Helper()
	req, err := wire.Parse(api, []byte(body), nil)
	require.NoError(t, err, body)
	return req
}

// sameConversation is one conversation in each API.
var sameConversation = map[wire.API]string{
	wire.Chat: `{"model": "m", "max_completion_tokens": 9, "stop": "END", "temperature": 0, "new_field": null,
		"tools": [{"type": "function", "function": {"name": "a", "description": "A", "parameters": {"type":"object"}}}],
		"messages": [{"role": "developer", "content": "S"},
		{"role": "user", "content": [{"type": "text", "text": "U"}]},
		{"role": "assistant", "content": "T", "reasoning_content": "R", "refusal": null, "tool_calls": [
			{"id": "call_focus7_0", "type": "function", "function": {"name": "a", "arguments": "{\"x\":1}"}},
			{"id": "call_focus7_1", "index": 1, "function": {"name": "b", "arguments": ""}}]},
		{"role": "tool", "tool_call_id": "other", "content": "0"},
		{"role": "tool", "tool_call_id": "call_focus7_1", "content": [{"type": "text", "text": "2"}]},
		{"role": "tool", "tool_call_id": "call_focus7_0", "content": "1"},
		{"role": "user", "content": [{"type": "text", "text": "V"}, {"type": "image_url", "image_url": {"url": "x"}}]}, {"role": "system", "content": "late"}]}`,
	wire.Messages: `{"model": "m", "max_tokens": 9, "stop_sequences": ["END"], "temperature": 0, "tool_choice": {"type": "auto"},
		"tools": [{"name": "a", "description": "A", "input_schema": {"type":"object"}}],
		"system": [{"type": "text", "text": "x-anthropic-billing-header: cc_version=1;"}, {"type": "text", "text": "S", "cache_control": {}}],
		"messages": [{"role": "user", "content": [{"type": "text", "text": "U"}]},
		{"role": "assistant", "content": [{"type": "thinking", "thinking": "R", "signature": "x"}, {"type": "text", "text": "T"},
			{"type": "tool_use", "id": "call_focus7_0", "name": "a", "input": {"x":1}}, {"type": "tool_use", "id": "call_focus7_1", "name": "b", "input": {}}]},
		{"role": "user", "content": [{"type": "tool_result", "tool_use_id": "other", "content": "0"},
			{"type": "tool_result", "tool_use_id": "call_focus7_1", "content": [{"type": "text", "text": "2"}]},
			{"type": "text", "text": "V"}, {"type": "image", "source": {}}, {"type": "tool_result", "tool_use_id": "call_focus7_0", "content": "1"}]},
		{"role": "system", "content": [{"type": "text", "text": "late"}]}]}`,
	wire.Responses: `{"model": "m", "max_output_tokens": 9, "stop": ["END"], "temperature": 0, "instructions": "S", "text": {"format": {"type": "text"}},
		"tools": [{"type": "function", "name": "a", "description": "A", "parameters": {"type":"object"}}],
		"input": [{"role": "user", "content": [{"type": "input_text", "text": "U"}]},
		{"type": "reasoning", "summary": [{"type": "summary_text", "text": "R"}], "content": null},
		{"type": "message", "id": "msg_1", "role": "assistant", "content": [{"type": "output_text", "text": "T"}]},
		{"type": "function_call", "call_id": "call_focus7_0", "name": "a", "arguments": "{\"x\":1}"},
		{"type": "function_call", "call_id": "call_focus7_1", "name": "b", "arguments": "{}"},
		{"type": "function_call_output", "call_id": "other", "output": "0"},
		{"type": "function_call_output", "call_id": "call_focus7_1", "output": [{"type": "input_text", "text": "2"}]},
		{"type": "function_call_output", "call_id": "call_focus7_0", "output": "1"},
		{"role": "user", "content": [{"type": "input_text", "text": "V"}, {"type": "input_image"}]}, {"role": "developer", "content": "late"}]}`,
}

func TestEachAPIGivesTheSameRequest(t *testing.T) {
	for _, api := range apis {
		t.Run(string(api), func(t *testing.T) {
			req := parse(t, api, sameConversation[api])
			assert.Equal(t, []string{
				`system "S"`, `user "U"`, `assistant "T" thinks R call_focus7_0=a{"x":1} call_focus7_1=b{} #7`,
				`tool "1" for call_focus7_0=a`, `tool "2" for call_focus7_1=b`, `tool "0" for other=`, `user "V\n[image omitted]"`, `system "late"`,
			}, lines(req.Messages))
			assert.Equal(t, []rollout.ToolSchema{{Name: "a", Description: "A", Parameters: []byte(`{"type":"object"}`)}}, req.Tools)
			assert.Equal(t, "m", req.Model)
			assert.Equal(t, 9, req.MaxTokens)
			assert.Equal(t, []string{"END"}, req.Stop)
			assert.ElementsMatch(t, []string{"temperature", "image"}, req.Ignored)
			assert.Equal(t, api != wire.Messages, req.Thinking)
		})
	}
}

func TestOddHistories(t *testing.T) {
	for _, c := range []struct {
		name    string
		api     wire.API
		body    string
		want    []string
		ignored []string
	}{
		{"empty contents", wire.Chat, `{"messages": [{"role": "assistant"}, {"role": "assistant", "content": null}, {"role": "assistant", "content": []}]}`,
			[]string{`assistant ""`, `assistant ""`, `assistant ""`}, nil},
		{"invalid arguments", wire.Chat, `{"messages": [{"role": "assistant", "tool_calls": [{"id": "c", "function": {"name": "f", "arguments": "{a"}}]}]}`,
			[]string{`assistant "" c=f{a`}, nil},
		{"half a surrogate pair, and a bad byte", wire.Chat, `{"messages": [{"role": "user", "content": "\ud83d\u00e9 \ud83d\ude00` + "\xff" + `"}]}`,
			[]string{"user \"\uFFFDé 😀\uFFFD\""}, nil},
		{"a bad byte without an escape", wire.Chat, `{"messages": [{"role": "user", "content": "a` + "\xff" + `"}]}`,
			[]string{"user \"a\uFFFD\""}, nil},
		{"fields that the job decides", wire.Chat, `{"top_p": 1.0, "seed": 0, "logit_bias": {}, "n": 1, "messages": [{"role": "user", "content": "U"}]}`,
			[]string{`user "U"`}, []string{"seed"}},
		{"a signature names its reply", wire.Messages, `{"messages": [{"role": "assistant", "content": [{"type": "thinking", "thinking": "R", "signature": "sig_focusA1"}]}]}`,
			[]string{`assistant "" thinks R #A1`}, nil},
		{"two replies in a row", wire.Responses, `{"input": [{"id": "msg_focus1", "role": "assistant", "content": "a"}, {"type": "reasoning", "encrypted_content": "enc_focus2"}, {"role": "assistant", "content": "b"}]}`,
			[]string{`assistant "a" #1`, `assistant "b" #2`}, nil},
		{"a message of another agent", wire.Responses, `{"input": [{"type": "agent_message", "content": "N"}]}`,
			[]string{`user "N"`}, nil},
		{"reasoning under the name of vLLM", wire.Chat, `{"messages": [{"role": "assistant", "reasoning": "R"}, {"role": "assistant", "reasoning_content": "C", "reasoning": "R"}, {"role": "assistant", "reasoning": {}}]}`,
			[]string{`assistant "" thinks R`, `assistant "" thinks C`, `assistant ""`}, nil},
		{"results of calls with the same id keep their order", wire.Chat, `{"messages": [{"role": "assistant", "tool_calls": [{"id": "c", "function": {"name": "f"}}, {"id": "d", "function": {"name": "g"}}, {"id": "c", "function": {"name": "h"}}]},
			{"role": "tool", "tool_call_id": "c", "content": "1"}, {"role": "tool", "tool_call_id": "d", "content": "2"}, {"role": "tool", "tool_call_id": "c", "content": "3"}]}`,
			[]string{`assistant "" c=f{} d=g{} c=h{}`, `tool "1" for c=`, `tool "2" for d=`, `tool "3" for c=`}, nil},
		{"a hosted tool twice", wire.Responses, `{"tools": [{"type": "web_search"}, {"type": "web_search"}], "input": "U"}`,
			[]string{`user "U"`}, []string{"tools.web_search"}},
		{"a system prompt that is only the billing line", wire.Messages, `{"system": "x-anthropic-billing-header: 1", "messages": [{"role": "user", "content": "U"}]}`,
			[]string{`user "U"`}, nil},
		{"an empty user message, and one with only results", wire.Messages, `{"messages": [{"role": "user", "content": []}, {"role": "assistant", "content": "T"}, {"role": "user", "content": [{"type": "tool_result", "tool_use_id": "c", "content": "1"}]}]}`,
			[]string{`user ""`, `assistant "T"`, `tool "1" for c=`}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			req := parse(t, c.api, c.body)
			assert.Equal(t, c.want, lines(req.Messages))
			assert.Equal(t, c.ignored, req.Ignored)
		})
	}
}

func TestRefusalsNameTheField(t *testing.T) {
	for _, c := range []struct {
		api        wire.API
		body, want string
	}{
		{wire.Chat, `{"messages": [`, "not valid JSON"},
		{wire.Chat, strings.Repeat("[", 1<<20), "not valid JSON"},
		{wire.Chat, `[]`, "the body must be an object"},
		{wire.Chat, `{}`, "no messages"},
		{wire.Chat, `{"stream": "yes"}`, "stream must be true or false"},
		{wire.Chat, `{"max_tokens": 1.5}`, "max_tokens must be a whole number"},
		{wire.Chat, `{"messages": [{"role": "user"}, {"role": "robot"}]}`, `messages[1]: role "robot" is unknown`},
		{wire.Chat, `{"tools": [{"function": {}}]}`, "tools[0]: a tool has no name"},
		{wire.Messages, `{"messages": [{"role": "user", "content": [{"type": "text", "text": 1}]}]}`, "messages[0]: text must be a string"},
		{wire.Chat, `{"tools": [{"function": {"name": "f", "parameters": []}}]}`, `tools[0]: the schema of the tool "f" must be an object`},
		{wire.Chat, `{"tools": [{"function": {"name": "f"}}], "messages": [{"role": "assistant", "tool_calls": [{"function": {}}]}]}`, "messages[0]: a tool call has no name"},
		{wire.Messages, `{"messages": "hi"}`, "messages must be a list"},
		{wire.Responses, `{"input": [{"type": "item_reference", "id": "msg_1"}]}`, `input[0]: item_reference "msg_1" names no item`},
		{wire.Responses, `{"input": "hi", "conversation": "c"}`, "conversation is not supported"},
	} {
		t.Run(c.want, func(t *testing.T) {
			_, err := wire.Parse(c.api, []byte(c.body), nil)
			assert.ErrorContains(t, err, c.want)
		})
	}
}

func TestPreviousResponse(t *testing.T) {
	first := parse(t, wire.Responses, `{"instructions": "old", "input": "U"}`)
	sent := first.Sent(wire.Reply{ID: "7", Calls: []rollout.ToolCall{{Name: "a"}, {Name: "b"}}})
	next := parse(t, wire.Responses, `{"instructions": "new", "previous_response_id": "resp_focus7", "input": [
		{"type": "function_call_output", "call_id": "call_focus7_1", "output": "2"}, {"type": "function_call_output", "call_id": "call_focus7_0", "output": "1"}]}`)
	next.PrependHistory(append(first.History(), sent))
	assert.Equal(t, "7", next.Previous)
	assert.Equal(t, []string{`system "new"`, `user "U"`, `assistant "" call_focus7_0=a{} call_focus7_1=b{} #7`,
		`tool "1" for call_focus7_0=a`, `tool "2" for call_focus7_1=b`}, lines(next.Messages))
}

func TestOneSystem(t *testing.T) {
	s := rollout.System
	u := rollout.User
	a := rollout.Assistant
	assert.Equal(t, []rollout.Message{s("1\n\n2"), u("3"), u("4\n\n5\n\n6"), a("7"), u("8")},
		wire.OneSystem([]rollout.Message{s("1"), s("2"), u("3"), u("4"), s("5"), u("6"), a("7"), s("8")}))
}

func TestBodies(t *testing.T) {
	body := `{"input": "` + strings.Repeat("a", 1000) + `"}`
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := z.Write([]byte(body))
	require.NoError(t, err)
	require.NoError(t, z.Close())
	for _, c := range []struct {
		name, body, encoding string
		limit, status        int
	}{
		{"at the limit", body, "", len(body), 200},
		{"over the limit", body, "", len(body) - 1, 413},
		{"an unknown encoding", body, "zstd", 2000, 415},
		{"not gzip", body, "gzip", 2000, 400},
		{"unpacked at the limit", packed.String(), "gzip", len(body), 200},
		{"unpacked over the limit", packed.String(), "gzip", len(body) - 1, 413},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := httptest.NewRequest(http.MethodPost, "/v1/responses", strings.NewReader(c.body))
			r.Header.Set("Content-Encoding", c.encoding)
			w := httptest.NewRecorder()
			if _, err := readRequest(wire.RouteOf(r), r, int64(c.limit)); err != nil {
				wire.Responses.WriteError(w, err)
			}
			assert.Equal(t, c.status, w.Code)
		})
	}
}

// Each history must hold the reply that the capture says it continues.
func TestCaptures(t *testing.T) {
	agents, compactions := map[string]bool{}, 0
	for _, program := range wiretest.Programs {
		captures := wiretest.Captures(t, program)
		for i, c := range captures {
			name := fmt.Sprint(program, " ", i)
			route := wire.RouteOf(httptest.NewRequest(http.MethodPost, c.Path, nil))
			require.Contains(t, []wire.Kind{wire.Generate, wire.CountTokens}, route.Kind, name)
			req, err := wire.Parse(route.API, c.Body, c.Header)
			require.NoError(t, err, name)
			assert.NotContains(t, req.Messages[0].Content, "billing", name)
			agents[req.Agent] = true
			if req.Compaction {
				compactions++
			}
			if c.Continues < 0 {
				continue
			}
			want := captures[c.Continues].Reply
			var held []string
			for _, m := range req.Messages {
				if m.Role == rollout.RoleAssistant {
					held = append(held, meaning(t, m.Content, m.ToolCalls))
				}
			}
			assert.Contains(t, held, meaning(t, want.Text, want.Calls), name)
		}
	}
	assert.Equal(t, map[string]bool{"": true, "a596e9f94d0947714": true, "ac79d4cd134512463": true}, agents)
	assert.Equal(t, 1, compactions)
}

func meaning(t *testing.T, text string, calls []rollout.ToolCall) string {
	text = strings.TrimSpace(text)
	for _, c := range calls {
		var arguments any
		require.NoError(t, json.Unmarshal(c.Arguments, &arguments))
		text += fmt.Sprint(" ", c.ID, c.Name, arguments)
	}
	return text
}

// BenchmarkTurn reads a history of 40 turns and 45 KB, about 10,000 tokens, and streams a reply.
func BenchmarkTurn(b *testing.B) {
	output := strings.Repeat(`func main() { print(\"a line of a file\") }\n`, 20)
	turn := map[wire.API]string{
		wire.Chat:      `{"role":"assistant","content":"I look.","tool_calls":[{"id":"call_focus1_0","type":"function","function":{"name":"bash","arguments":"{\"command\":\"ls\"}"}}]},{"role":"tool","tool_call_id":"call_focus1_0","content":"` + output + `"},`,
		wire.Messages:  `{"role":"assistant","content":[{"type":"text","text":"I look."},{"type":"tool_use","id":"call_focus1_0","name":"bash","input":{"command":"ls"}}]},{"role":"user","content":[{"type":"tool_result","tool_use_id":"call_focus1_0","content":"` + output + `"}]},`,
		wire.Responses: `{"role":"assistant","content":"I look."},{"type":"function_call","call_id":"call_focus1_0","name":"bash","arguments":"{\"command\":\"ls\"}"},{"type":"function_call_output","call_id":"call_focus1_0","output":"` + output + `"},`,
	}
	for _, api := range apis {
		body := []byte(`{"stream":true,"` + listKey(api) + `":[` + strings.Repeat(turn[api], 40) + `{"role":"user","content":"Go on."}]}`)
		b.Run(string(api), func(b *testing.B) {
			b.SetBytes(int64(len(body)))
			for b.Loop() {
				req, err := wire.Parse(api, body, nil)
				require.NoError(b, err)
				require.NoError(b, req.Hold(httptest.NewRecorder()).Send(full))
			}
		})
	}
}

func listKey(api wire.API) string {
	if api == wire.Responses {
		return "input"
	}
	return "messages"
}

func readRequest(route wire.Route, r *http.Request, limit int64) (*wire.Request, error) {
	body, err := wire.ReadBody(r, limit)
	if err != nil {
		return nil, err
	}
	return route.Parse(body, r.Header)
}
