package wire_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

var full = wire.Reply{
	ID: "7", Reasoning: "I think.\n", Text: "Café\u2028\"now\" \n", PromptTokens: 9, OutputTokens: 5,
	Calls: []rollout.ToolCall{{Name: "bash", Arguments: []byte("{ \"command\":\n\"caf\\u00e9\" }")}, {Name: "bash", Arguments: []byte(`{}`)}},
}

const codexTools = `{"input": "U", "tools": [{"type": "web_search"}, {"type": "custom", "name": "patch"},
	{"type": "namespace", "name": "agents", "tools": [{"type": "function", "name": "spawn"}]}]}`

func TestNamespacesAndCustomTools(t *testing.T) {
	req := parse(t, wire.Responses, codexTools)
	require.Len(t, req.Tools, 2)
	assert.Equal(t, []string{"patch", "agents__spawn", "tools.web_search"}, []string{req.Tools[0].Name, req.Tools[1].Name, req.Ignored[0]})
	w := httptest.NewRecorder()
	require.NoError(t, req.Hold(w).Send(wire.Reply{ID: "7", Calls: []rollout.ToolCall{{Name: "patch", Arguments: []byte(`{"input": "+a"}`)}, {Name: "agents__spawn"}}}))
	assert.JSONEq(t, `[
		{"type": "custom_tool_call", "id": "ctc_focus7_0", "call_id": "call_focus7_0", "name": "patch", "input": "+a", "status": "completed"},
		{"type": "function_call", "id": "fc_focus7_1", "call_id": "call_focus7_1", "name": "spawn", "namespace": "agents", "arguments": "{}", "status": "completed"}]`,
		gjson.Get(w.Body.String(), "output").Raw)

	// The program gets only the free text, so the message that it sends back has no other arguments.
	reply := wire.Reply{ID: "7", Calls: []rollout.ToolCall{{Name: "patch", Arguments: []byte(`{"input": "+a", "other": 1}`)}}}
	answer := send(t, wire.Responses, `"tools": [{"type": "custom", "name": "patch"}],`, reply)
	assert.Equal(t, []wire.Message{req.Sent(reply)}, sendBack(t, wire.Responses, []byte(answer)).Messages)
}

func TestAHeldRequestIsKeptAlive(t *testing.T) {
	for _, c := range []struct {
		api  wire.API
		ping string
	}{
		{wire.Chat, `"delta":{},"finish_reason":null`},
		{wire.Messages, "event: ping\n"},
		{wire.Responses, "event: response.in_progress\n"},
	} {
		t.Run(string(c.api), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				hold := func(req *wire.Request) string {
					w := httptest.NewRecorder()
					a := req.Hold(w)
					time.Sleep(35 * time.Second)
					require.NoError(t, a.Send(full))
					require.Error(t, a.Send(full), "a request has one answer")
					a.Fail(errors.New("too late"))
					a.Close()
					time.Sleep(time.Minute)
					return w.Body.String()
				}
				req := parse(t, c.api, sameConversation[c.api])
				assert.Regexp(t, `^   \{.*\}$`, hold(req))
				req.Stream = true
				stream := hold(req)
				assert.Equal(t, 3, strings.Count(stream, c.ping))
				assert.NotContains(t, stream, "too late")
			})
		})
	}
}

func TestTheIDOfAnAnswerThatBeginsBeforeItsReply(t *testing.T) {
	for _, c := range []struct {
		name     string
		stream   bool
		expected string
		want     string
	}{
		{"a stream whose turn is known", true, "7", `^resp_focus7$`},
		{"a stream that waits for its turn", true, "", `^resp_focus\w{20,}$`},
		{"a whole reply that waits for its turn", false, "", `^resp_focus7$`},
	} {
		t.Run(c.name, func(t *testing.T) {
			req := parse(t, wire.Responses, `{"input": "U"}`)
			req.Stream = c.stream
			w := httptest.NewRecorder()
			a := req.Hold(w)
			if c.expected != "" {
				a.Expect(c.expected, 9)
			}
			a.KeepAlive()
			a.Expect("7", 9)
			require.NoError(t, a.Send(full))
			ids := slices.Compact(regexp.MustCompile(`resp_\w+`).FindAllString(w.Body.String(), -1))
			require.Len(t, ids, 1, "the id must not change")
			assert.Regexp(t, c.want, ids[0])
			assert.Equal(t, c.stream, strings.Count(w.Body.String(), "event: response.created") == 1)
		})
	}
}

func TestALateErrorEndsAStreamWithAnEvent(t *testing.T) {
	for _, c := range []struct {
		api  wire.API
		path string
	}{
		{wire.Chat, "error.message"},
		{wire.Messages, "error.message"},
		{wire.Responses, "response.error.message"},
	} {
		t.Run(string(c.api), func(t *testing.T) {
			req := parse(t, c.api, sameConversation[c.api])
			req.Stream = true
			w := httptest.NewRecorder()
			a := req.Hold(w)
			a.KeepAlive()
			a.Fail(errors.New("lost"))
			a.KeepAlive()
			all := events(t, w.Body.String())
			assert.Equal(t, "lost", all[len(all)-1].Get(c.path).Str)
		})
	}
}

// The statuses are those after which Claude Code, Codex and mini-swe-agent stop asking.
func TestTheEndOfASession(t *testing.T) {
	for _, c := range []struct {
		api    wire.API
		status int
	}{{wire.Chat, 403}, {wire.Messages, 403}, {wire.Responses, 400}} {
		t.Run(string(c.api), func(t *testing.T) {
			w := httptest.NewRecorder()
			parse(t, c.api, sameConversation[c.api]).Hold(w).Fail(wire.Errorf(wire.SessionOver, "over"))
			assert.Equal(t, c.status, w.Code)
			assert.Equal(t, "over", gjson.Get(w.Body.String(), "error.message").Str)
		})
	}
}

func TestRoutesThatNeedNoPolicy(t *testing.T) {
	anthropic := header("Anthropic-Version", "2023-06-01")
	for _, c := range []struct {
		name, method, path string
		header             http.Header
		status             int
		// nameAt is where the answer has the name of the model.
		nameAt string
	}{
		{"a check of the connection", "HEAD", "/s/1/api/hello", nil, 200, ""},
		{"a WebSocket", "GET", "/v1/responses", header("Upgrade", "websocket"), 426, ""},
		{"the models of OpenAI", "GET", "/s/1/v1/models", nil, 200, `data.#(object=="model").id`},
		{"one model of OpenAI", "GET", "/v1/models/any", nil, 200, "id"},
		{"the models of Anthropic", "GET", "/v1/models/", anthropic, 200, "data.0.display_name"},
		{"one model of Anthropic", "GET", "/v1/models/any", anthropic, 200, "display_name"},
		{"an unknown POST", "POST", "/v1/embeddings", nil, 404, ""},
		{"an unknown GET", "GET", "/v1/responses", nil, 404, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := httptest.NewRequest(c.method, c.path, nil)
			r.Header = c.header
			w := httptest.NewRecorder()
			require.True(t, wire.RouteOf(r).ServeWithoutPolicy(w, r, wire.Model{Name: "m", Window: 99}))
			assert.Equal(t, c.status, w.Code)
			if c.nameAt != "" {
				assert.Equal(t, "m", gjson.Get(w.Body.String(), c.nameAt).Str)
				assert.Regexp(t, `"max_(model_len|input_tokens)":99`, w.Body.String())
			}
		})
	}
}

// scripted answers as the name of the model says. With "late", a keep-alive comes first.
func scripted(t *testing.T) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route := wire.RouteOf(r)
		if wire.Key(r.Header) != "key" {
			route.API.WriteError(w, wire.Errorf(wire.WrongKey, "wrong key"))
			return
		}
		if route.ServeWithoutPolicy(w, r, wire.Model{Name: "m", Window: 99}) {
			return
		}
		req, err := readRequest(route, r, 1<<20)
		if !assert.NoError(t, err) {
			return
		}
		if route.Kind == wire.CountTokens {
			wire.WriteCount(w, 9)
			return
		}
		a := req.Hold(w)
		defer a.Close()
		script, late := strings.CutPrefix(req.Model, "late ")
		if late {
			a.KeepAlive()
		}
		reply := full
		switch script {
		case "long":
			a.Fail(wire.TooLong(9, 8))
			return
		case "broken":
			a.Fail(errors.New("broken"))
			return
		case "cut":
			reply.Finish = wire.Length
		case "empty":
			reply = wire.Reply{ID: "7"}
		case "again":
			got, want := req.Messages[1], req.Sent(full)
			assert.Equal(t, []string{"7", want.Reasoning}, []string{got.ReplyID, got.Reasoning}, req.API)
			assert.Equal(t, meaning(t, want.Content, want.ToolCalls), meaning(t, got.Content, got.ToolCalls), req.API)
		}
		assert.NoError(t, a.Send(reply))
	}))
	t.Cleanup(server.Close)
	return server
}

func TestALateErrorCutsAWholeReply(t *testing.T) {
	server := scripted(t)
	r, err := http.NewRequest(http.MethodPost, server.URL+"/responses", strings.NewReader(`{"model": "late broken", "input": "U"}`))
	require.NoError(t, err)
	r.Header.Set("X-Api-Key", "key")
	answer, err := server.Client().Do(r)
	require.NoError(t, err)
	_, err = io.ReadAll(answer.Body)
	assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
	_ = answer.Body.Close()
}

func TestRealSDKs(t *testing.T) {
	python := os.Getenv("FOCUS_PROGRAMS_PYTHON")
	if python == "" {
		t.Skip("set FOCUS_PROGRAMS_PYTHON to a Python with openai and anthropic")
	}
	out, err := exec.Command(python, "testdata/sdks.py", scripted(t).URL).CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Equal(t, "6 ways\n", string(out))
}
