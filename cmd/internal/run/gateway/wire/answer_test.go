package wire_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/run/gateway/wire"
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
	assert.Equal(t, []string{"patch", "agents__spawn", "tool web_search"}, []string{req.Tools[0].Name, req.Tools[1].Name, req.Ignored[0]})
	w := httptest.NewRecorder()
	require.NoError(t, req.Hold(w).Send(wire.Reply{ID: "7", Calls: []rollout.ToolCall{{Name: "patch", Arguments: []byte(`{"input": "+a"}`)}, {Name: "agents__spawn"}}}))
	assert.JSONEq(t, `[
		{"type": "custom_tool_call", "id": "ctc_focus7_0", "call_id": "call_focus7_0", "name": "patch", "input": "+a", "status": "completed"},
		{"type": "function_call", "id": "fc_focus7_1", "call_id": "call_focus7_1", "name": "spawn", "namespace": "agents", "arguments": "{}", "status": "completed"}]`,
		gjson.Get(w.Body.String(), "output").Raw)
}

func TestAHeldRequestIsKeptAlive(t *testing.T) {
	pings := map[wire.API]string{wire.Chat: `"delta":{},"finish_reason":null`, wire.Messages: "event: ping\n", wire.Responses: "event: response.in_progress\n"}
	for _, api := range apis {
		synctest.Test(t, func(t *testing.T) {
			hold := func(req *wire.Request) string {
				w := httptest.NewRecorder()
				a := req.Hold(w)
				time.Sleep(35 * time.Second)
				require.NoError(t, a.Send(full))
				a.Close()
				time.Sleep(time.Minute)
				return w.Body.String()
			}
			req := parse(t, api, same[api])
			assert.Regexp(t, `^   \{.*\}$`, hold(req), api)
			req.Stream = true
			assert.Equal(t, 3, strings.Count(hold(req), pings[api]), api)
		})
	}
}

// The statuses are those after which Claude Code, Codex and mini-swe-agent stop asking.
func TestTheEndOfASession(t *testing.T) {
	for api, status := range map[wire.API]int{wire.Chat: 403, wire.Messages: 403, wire.Responses: 400} {
		w := httptest.NewRecorder()
		parse(t, api, same[api]).Hold(w).Fail(wire.Errorf(wire.Over, "over"))
		assert.Equal(t, status, w.Code, api)
		assert.Equal(t, "over", gjson.Get(w.Body.String(), "error.message").Str, api)
	}
}

func TestSideRoutes(t *testing.T) {
	for request, status := range map[string]int{"HEAD /s/1/api/hello": 200, "GET /v1/responses": 426, "GET /s/1/v1/models": 200, "POST /v1/embeddings": 404} {
		method, path, _ := strings.Cut(request, " ")
		r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
		r.Header.Set("Upgrade", "websocket")
		require.True(t, wire.RouteOf(r).Aside(w, r, "m"), request)
		assert.Equal(t, status, w.Code, request)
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
		if route.Aside(w, r, "m") {
			return
		}
		req, err := route.Read(r, 1<<20)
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
			assert.Equal(t, []string{"7", want.Reasoning}, []string{got.Mark, got.Reasoning}, req.API)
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
