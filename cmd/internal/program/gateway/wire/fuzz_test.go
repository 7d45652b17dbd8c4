package wire_test

import (
	"encoding/json"
	"errors"
	"net/http/httptest"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

func FuzzChat(f *testing.F)      { fuzz(f, wire.Chat) }
func FuzzMessages(f *testing.F)  { fuzz(f, wire.Messages) }
func FuzzResponses(f *testing.F) { fuzz(f, wire.Responses) }

func FuzzCompletions(f *testing.F) {
	f.Add([]byte(`{"prompt": ["a", [1, 2]], "n": 2, "logprobs": 1, "echo": true}`), "a\xff")
	f.Fuzz(func(t *testing.T, body []byte, text string) {
		req, err := wire.Parse(wire.Completions, body, nil)
		if err != nil {
			return
		}
		require.NotEmpty(t, req.Prompts)
		require.LessOrEqual(t, req.Replies(), wire.MaxChoices)
		req.Stream = false
		w := httptest.NewRecorder()
		require.NoError(t, req.Hold(w).Send(wire.Reply{Text: text, Tokens: []wire.Token{{Bytes: []byte(text)}}}))
		require.True(t, json.Valid(w.Body.Bytes()))
	})
}

// fuzz checks that any body is refused or read into valid values, and that a reply with any
// text comes back as it was sent.
func fuzz(f *testing.F, api wire.API) {
	f.Add([]byte(sameConversation[api]), "a\u2028\"b\"\n\xff")
	f.Add([]byte(codexTools), "")
	f.Fuzz(func(t *testing.T, body []byte, text string) {
		req, err := wire.Parse(api, body, nil)
		if err != nil {
			refusal, ok := errors.AsType[*wire.Error](err)
			require.True(t, ok && (refusal.Cause == wire.BadRequest || refusal.Cause == wire.NotSupported), "%v", err)
			return
		}
		require.True(t, json.Valid(body))
		for _, m := range req.Messages {
			require.True(t, utf8.ValidString(m.Content) && utf8.ValidString(m.Reasoning))
			require.Contains(t, []rollout.Role{rollout.RoleSystem, rollout.RoleUser, rollout.RoleAssistant, rollout.RoleTool}, m.Role)
		}
		arguments, err := json.Marshal(map[string]string{"input": text})
		require.NoError(t, err)
		reply := wire.Reply{ID: "7", Reasoning: text, Text: text, Calls: []rollout.ToolCall{{Name: "unknown", Arguments: arguments}}}
		for _, tool := range req.Tools {
			require.True(t, json.Valid(tool.Parameters))
			reply.Calls = append(reply.Calls, rollout.ToolCall{Name: tool.Name, Arguments: arguments})
		}
		req.Stream = false
		w := httptest.NewRecorder()
		require.NoError(t, req.Hold(w).Send(reply))
		require.Equal(t, []wire.Message{req.Sent(reply)}, sendBack(t, api, w.Body.Bytes()).Messages)
	})
}

// sendBack makes a history of a whole reply, as a program does.
func sendBack(t *testing.T, api wire.API, answer []byte) *wire.Request {
	var got struct {
		Choices         []struct{ Message json.RawMessage }
		Content, Output json.RawMessage
	}
	require.NoError(t, json.Unmarshal(answer, &got))
	switch api {
	case wire.Chat:
		return parse(t, api, `{"messages": [`+string(got.Choices[0].Message)+`]}`)
	case wire.Messages:
		return parse(t, api, `{"messages": [{"role": "assistant", "content": `+string(got.Content)+`}]}`)
	}
	return parse(t, api, `{"input": `+string(got.Output)+`}`)
}
