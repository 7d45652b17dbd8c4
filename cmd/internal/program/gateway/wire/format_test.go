package wire_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

// The tests of this file read answers as the SDKs do, without Python. The names of fields and events are those
// of the types of openai 3.69.1 and anthropic 2.22.0. TestRealSDKs asks the SDKs themselves.

// received is what a client has after an answer.
type received struct {
	reasoning, text string
	// calls has the id, the name and the arguments of each call.
	calls []string
	// ending is the API's word for why the reply has ended.
	ending                     string
	promptTokens, outputTokens int64
}

func (r *received) addCall(id, name gjson.Result, arguments string) {
	r.calls = append(r.calls, id.Str+" "+name.Str+" "+arguments)
}

// events returns the data of the events of a stream. It checks that an event with a name has that name as its type.
func events(t *testing.T, stream string) []gjson.Result {
	var all []gjson.Result
	for event := range strings.SplitSeq(strings.TrimSuffix(stream, "\n\n"), "\n\n") {
		name, data, found := strings.Cut(event, "data: ")
		require.True(t, found, event)
		if data == "[DONE]" {
			continue
		}
		require.True(t, json.Valid([]byte(data)), data)
		if kind := gjson.Get(data, "type").Str; kind != "" {
			require.Equal(t, "event: "+kind+"\n", name)
		}
		all = append(all, gjson.Parse(data))
	}
	return all
}

func readChat(t *testing.T, answer string, stream bool) received {
	chunks := []gjson.Result{gjson.Parse(answer)}
	messageKey := "message"
	if stream {
		require.True(t, strings.HasSuffix(answer, "data: [DONE]\n\n"))
		chunks = events(t, answer)
		messageKey = "delta"
	}
	var r received
	for _, chunk := range chunks {
		require.Equal(t, "chatcmpl-7", chunk.Get("id").Str)
		message := chunk.Get("choices.0." + messageKey)
		r.reasoning += message.Get("reasoning_content").Str
		r.text += message.Get("content").Str
		r.ending += chunk.Get("choices.0.finish_reason").Str
		for _, call := range message.Get("tool_calls").Array() {
			if stream {
				require.EqualValues(t, len(r.calls), call.Get("index").Int())
			}
			r.addCall(call.Get("id"), call.Get("function.name"), call.Get("function.arguments").Str)
		}
	}
	usage := chunks[len(chunks)-1].Get("usage")
	r.promptTokens = usage.Get("prompt_tokens").Int()
	r.outputTokens = usage.Get("completion_tokens").Int()
	require.Equal(t, r.promptTokens+r.outputTokens, usage.Get("total_tokens").Int())
	return r
}

func readMessages(t *testing.T, answer string, stream bool) received {
	if stream {
		return readMessagesStream(t, answer)
	}
	message := gjson.Parse(answer)
	r := received{
		ending:       message.Get("stop_reason").Str,
		promptTokens: message.Get("usage.input_tokens").Int(),
		outputTokens: message.Get("usage.output_tokens").Int(),
	}
	require.NotEmpty(t, message.Get("content").Array())
	for _, block := range message.Get("content").Array() {
		r.reasoning += block.Get("thinking").Str
		r.text += block.Get("text").Str
		if block.Get("type").Str == "tool_use" {
			r.addCall(block.Get("id"), block.Get("name"), block.Get("input").Raw)
		}
	}
	return r
}

func readMessagesStream(t *testing.T, answer string) received {
	all := events(t, answer)
	require.Equal(t, "message_start", all[0].Get("type").Str)
	require.Equal(t, "message_stop", all[len(all)-1].Get("type").Str)
	r := received{promptTokens: all[0].Get("message.usage.input_tokens").Int()}
	var blocks []gjson.Result
	for _, event := range all[1 : len(all)-1] {
		switch event.Get("type").Str {
		case "content_block_start":
			require.EqualValues(t, len(blocks), event.Get("index").Int())
			blocks = append(blocks, event.Get("content_block"))
		case "content_block_delta":
			r.reasoning += event.Get("delta.thinking").Str
			r.text += event.Get("delta.text").Str
			if block := blocks[event.Get("index").Int()]; block.Get("type").Str == "tool_use" {
				r.addCall(block.Get("id"), block.Get("name"), event.Get("delta.partial_json").Str)
			}
		case "message_delta":
			r.ending = event.Get("delta.stop_reason").Str
			r.outputTokens = event.Get("usage.output_tokens").Int()
		}
	}
	require.NotEmpty(t, blocks)
	return r
}

func readResponses(t *testing.T, answer string, stream bool) received {
	response := gjson.Parse(answer)
	if stream {
		response = checkResponsesStream(t, answer)
	}
	r := received{
		ending:       response.Get("status").Str,
		promptTokens: response.Get("usage.input_tokens").Int(),
		outputTokens: response.Get("usage.output_tokens").Int(),
	}
	require.Equal(t, "resp_focus7", response.Get("id").Str)
	require.Equal(t, r.promptTokens+r.outputTokens, response.Get("usage.total_tokens").Int())
	for _, item := range response.Get("output").Array() {
		switch item.Get("type").Str {
		case "reasoning":
			r.reasoning += item.Get("summary.0.text").Str
		case "message":
			r.text += item.Get("content.0.text").Str
			require.Equal(t, r.ending, item.Get("status").Str)
		case "function_call":
			r.addCall(item.Get("call_id"), item.Get("name"), item.Get("arguments").Str)
		}
	}
	return r
}

// eventsOfItem has the events between response.output_item.added and response.output_item.done, by the item's type.
var eventsOfItem = map[string][]string{
	"reasoning":     {"reasoning_summary_part.added", "reasoning_summary_text.delta", "reasoning_summary_text.done", "reasoning_summary_part.done"},
	"message":       {"content_part.added", "output_text.delta", "output_text.done", "content_part.done"},
	"function_call": {"function_call_arguments.delta", "function_call_arguments.done"},
}

// checkResponsesStream checks that the events build the response of the last one, and returns that.
func checkResponsesStream(t *testing.T, answer string) gjson.Result {
	all := events(t, answer)
	response := all[len(all)-1].Get("response")
	want := []string{"created"}
	for _, item := range response.Get("output").Array() {
		want = slices.Concat(want, []string{"output_item.added"}, eventsOfItem[item.Get("type").Str], []string{"output_item.done"})
	}
	want = append(want, response.Get("status").Str)
	var got []string
	for i, event := range all {
		kind := strings.TrimPrefix(event.Get("type").Str, "response.")
		got = append(got, kind)
		require.Equal(t, fmt.Sprint(i), event.Get("sequence_number").Raw)
		item := response.Get("output." + event.Get("output_index").Raw)
		switch kind {
		case "output_item.done":
			require.JSONEq(t, item.Raw, event.Get("item").Raw)
		case "output_text.delta":
			require.Equal(t, item.Get("content."+event.Get("content_index").Raw+".text").Str, event.Get("delta").Str)
		}
	}
	require.Equal(t, want, got)
	return response
}

var readers = map[wire.API]func(t *testing.T, answer string, stream bool) received{
	wire.Chat: readChat, wire.Messages: readMessages, wire.Responses: readResponses,
}

// send returns the answer with a reply to a request that has these further fields.
func send(t *testing.T, api wire.API, fields string, reply wire.Reply) string {
	req := parse(t, api, `{`+fields+` "`+listKey(api)+`": [{"role": "user", "content": "U"}]}`)
	w := httptest.NewRecorder()
	require.NoError(t, req.Hold(w).Send(reply))
	return w.Body.String()
}

func TestAClientGetsTheReply(t *testing.T) {
	calls := []rollout.ToolCall{{Name: "f", Arguments: []byte(`{"a":1}`)}, {Name: "g"}}
	sentCalls := []string{`call_focus7_0 f {"a":1}`, `call_focus7_1 g {}`}
	ended := map[wire.API]string{wire.Chat: "stop", wire.Messages: "end_turn", wire.Responses: "completed"}
	called := map[wire.API]string{wire.Chat: "tool_calls", wire.Messages: "tool_use", wire.Responses: "completed"}
	cut := map[wire.API]string{wire.Chat: "length", wire.Messages: "max_tokens", wire.Responses: "incomplete"}
	for _, c := range []struct {
		name    string
		reply   wire.Reply
		want    received
		endings map[wire.API]string
	}{
		{"a text", wire.Reply{Text: "T"}, received{text: "T"}, ended},
		{"nothing", wire.Reply{}, received{}, ended},
		{"only calls", wire.Reply{Calls: calls}, received{calls: sentCalls}, called},
		{"all parts", wire.Reply{Reasoning: "R", Text: "T", Calls: calls}, received{reasoning: "R", text: "T", calls: sentCalls}, called},
		{"a cut reply has no calls", wire.Reply{Text: "T", Calls: calls, Finish: wire.Length}, received{text: "T"}, cut},
		{
			"a run of bytes that are not UTF-8 is one sign",
			wire.Reply{Reasoning: "R\xff\xfe", Text: "T\xff\xfe", Calls: []rollout.ToolCall{{Name: "f\xff\xfe", Arguments: []byte("{\"a\":\"\xff\xfe\"}")}}},
			received{reasoning: "R\uFFFD", text: "T\uFFFD", calls: []string{"call_focus7_0 f\uFFFD {\"a\":\"\uFFFD\"}"}}, called,
		},
	} {
		for _, api := range apis {
			for _, stream := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/stream=%t", c.name, api, stream), func(t *testing.T) {
					reply := c.reply
					reply.ID = "7"
					reply.PromptTokens, reply.OutputTokens = 9, 5
					want := c.want
					want.ending = c.endings[api]
					want.promptTokens, want.outputTokens = 9, 5
					fields := fmt.Sprintf(`"stream": %t, "stream_options": {"include_usage": true}, "thinking": {"type": "adaptive"},`, stream)
					assert.Equal(t, want, readers[api](t, send(t, api, fields, reply), stream))
				})
			}
		}
	}
}

func TestDetailsOfAnswers(t *testing.T) {
	calling := wire.Reply{ID: "7", Calls: []rollout.ToolCall{{Name: "f"}}}
	thinking := wire.Reply{ID: "7", Reasoning: "R", Text: "T"}
	malformed := wire.Reply{ID: "7", Calls: []rollout.ToolCall{{Name: "f", Arguments: []byte(`{a`)}}}
	for _, c := range []struct {
		name       string
		api        wire.API
		fields     string
		reply      wire.Reply
		path, want string
	}{
		{"the content beside calls is null", wire.Chat, "", calling, "choices.0.message.content", `null`},
		{"an empty content without calls is a string", wire.Chat, "", wire.Reply{}, "choices.0.message.content", `""`},
		{"no text block beside calls", wire.Messages, "", calling, "content.#.type", `["tool_use"]`},
		{"no thinking unless it is asked for", wire.Messages, "", thinking, "content.#.type", `["text"]`},
		{"no thinking if it is disabled", wire.Messages, `"thinking": {"type": "disabled"},`, thinking, "content.#.type", `["text"]`},
		{"arguments that are no JSON are a string", wire.Messages, "", malformed, "content.0.input", `"{a"`},
		{"the model has the name from the request", wire.Responses, `"model": "m",`, thinking, "model", `"m"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, gjson.Get(send(t, c.api, c.fields, c.reply), c.path).Raw)
		})
	}
}

// Scripts read choices[0] of each chunk, and the chunk with the usage has none.
func TestAStreamOfChatHasNoUsageUnlessItIsAskedFor(t *testing.T) {
	assert.NotContains(t, send(t, wire.Chat, `"stream": true,`, full), "usage")
}

// These are the signs at which str.splitlines of Python ends a line.
func TestATextCannotEndTheLineOfAnEvent(t *testing.T) {
	const lineEnds = "\n\r\v\f\x1c\x1d\x1e\u0085\u2028\u2029"
	answer := send(t, wire.Chat, "", wire.Reply{Text: lineEnds})
	assert.False(t, strings.ContainsAny(answer, lineEnds), "%q", answer)
	assert.Equal(t, lineEnds, gjson.Get(answer, "choices.0.message.content").Str)
}

func TestErrors(t *testing.T) {
	for _, c := range []struct {
		name              string
		api               wire.API
		err               error
		status            int
		shouldRetry, body string
	}{
		{
			"a bad request of Chat Completions", wire.Chat, wire.Errorf(wire.BadRequest, "no"), 400, "false",
			`{"error": {"message": "no", "type": "invalid_request_error", "param": null, "code": "invalid_value"}}`,
		},
		{
			"a wrong key of Messages", wire.Messages, wire.Errorf(wire.WrongKey, "no"), 401, "false",
			`{"type": "error", "error": {"type": "authentication_error", "message": "no"}}`,
		},
		{
			"any other error may be tried again", wire.Responses, errors.New("no"), 500, "",
			`{"error": {"message": "no", "type": "api_error", "param": null, "code": "server_error"}}`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := httptest.NewRecorder()
			c.api.WriteError(w, c.err)
			assert.Equal(t, c.status, w.Code)
			assert.Equal(t, c.shouldRetry, w.Header().Get("X-Should-Retry"))
			assert.JSONEq(t, c.body, w.Body.String())
		})
	}
}
