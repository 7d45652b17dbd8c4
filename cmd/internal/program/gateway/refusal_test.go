package gateway

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/batch/facts"
	"focus/policy"
	"focus/rollout"
)

// endRefused ends the session of a program that has exited well, and checks that a refusal has cost its reward.
func (r *rig) endRefused() rollout.State {
	r.Helper()
	s, err := r.session.Finish(rollout.StopAnswered, nil)
	require.NoError(r, err, "an error would be tried again")
	require.Equal(r, rollout.StopFailed, s.Reason())
	require.Equal(r, rollout.FailureInfrastructure, s.Failure.Class)
	require.Equal(r, facts.RefusedRequest, s.Failure.Cause)
	return s
}

// request sends a request with any method and key, and returns its status.
func (r *rig) request(ctx context.Context, method, path, key, text string) int {
	req := httptest.NewRequestWithContext(ctx, method, r.session.Path()+path, strings.NewReader(text))
	req.Header.Set("Authorization", "Bearer "+key)
	w := httptest.NewRecorder()
	r.gateway.route(w, req, "")
	return w.Code
}

// refusalSetup has a template that refuses any message with the word "forbidden".
func refusalSetup(ignored ...string) setup {
	return setup{window: 600, IgnoreFields: ignored, templateRefuses: func(history []rollout.Message) bool {
		return slices.ContainsFunc(history, func(m rollout.Message) bool { return strings.Contains(m.Content, "forbidden") })
	}}
}

func TestARefusalCostsTheRewardEvenIfTheProgramGoesOn(t *testing.T) {
	const hi = `"messages": [{"role": "user", "content": "hi"}]`
	long := strings.Repeat("x", 700)
	for _, c := range []struct {
		name, method, path, body string
		status                   int
		// counted is the name in the summary, and advice a part of the error.
		counted, advice string
	}{
		{"a field", "POST", chatPath, `{"logit_bias": {"1": 9}, ` + hi + `}`, 400, "logit_bias", `add "logit_bias" to player.ignore_fields`},
		{"a field of a count", "POST", "/v1/messages/count_tokens", `{"new": 1, ` + hi + `}`, 400, "new", "does not know it"},
		{"embeddings", "POST", "/v1/embeddings", `{}`, 404, "/v1/embeddings", "player.models"},
		{"a file", "GET", "/v1/files/1", ``, 404, "/v1/files/1", "GET /v1/files/1"},
		{"a picture of the task", "POST", chatPath, `{"messages": [{"role": "user", "content": [{"type": "image_url"}]}]}`, 400, "image", "only text"},
		{"a malformed body", "POST", chatPath, `{`, 400, "bad_request", "not valid JSON"},
		{"the program's text, by the template", "POST", chatPath, `{"messages": [{"role": "user", "content": "forbidden"}]}`, 400, "chat_template", "no such history"},
		{"a count, by the template", "POST", "/v1/responses/input_tokens", `{"input": "forbidden"}`, 400, "chat_template", "no such history"},
		{"a prompt that the API would shorten", "POST", "/v1/responses", `{"truncation": "auto", "input": "` + long + `"}`, 400, "truncation", "does not fit"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, refusalSetup())
			first := r.chat("a", user("hi"))
			require.Equal(t, c.status, r.request(t.Context(), c.method, c.path, r.session.Key(), c.body))
			r.chat("b", user("hi"), first, user("on"))
			s := r.endRefused()
			assert.Contains(t, s.Failure.Detail, c.advice)
			assert.Equal(t, 1, s.Counts["refused."+c.counted], s.Counts)
			assert.Equal(t, 2, s.Len(), "the turns are kept")
		})
	}
}

func TestWhatCostsNoReward(t *testing.T) {
	for _, c := range []struct {
		name, method, path, body string
		ignored                  []string
		wrongKey, leaves         bool
		status                   int
	}{
		{name: "a check of the connection", method: "HEAD", path: "/", status: 200},
		{name: "a probe for Ollama", method: "GET", path: "/api/tags", status: 404},
		{name: "a probe without the key", method: "GET", path: "/v1/models", wrongKey: true, status: 401},
		{name: "a route that the job lists", method: "POST", path: "/v1/traces", ignored: []string{"/v1/traces"}, status: 404},
		{name: "a field that the job lists", method: "POST", path: "/v1/responses", body: `{"input": "hi", "new": 1}`, ignored: []string{"new"}, status: 200},
		{name: "a prompt that needs no shortening", method: "POST", path: "/v1/responses", body: `{"input": "hi", "truncation": "auto"}`, status: 200},
		{name: "a client that leaves in the middle of its request", method: "POST", path: chatPath, body: `{"mess`, leaves: true, status: 403},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, refusalSetup(c.ignored...))
			r.chat("a", user("hi"))
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			if c.leaves {
				leave()
			}
			key := r.session.Key()
			if c.wrongKey {
				key = "other"
			}
			require.Equal(t, c.status, r.request(ctx, c.method, c.path, key, c.body))
			assert.Equal(t, rollout.StopAnswered, r.end().Reason())
		})
	}
}

func TestARefusalGoesBeforeALimit(t *testing.T) {
	c := setup{
		MaxSteps: 1}
	r := open(t, c)
	r.chat("a", user("hi"))
	post(t.Context(), r.session, "/v1/embeddings", obj{})
	status, _ := post(t.Context(), r.session, chatPath, body(user("ho")))
	require.Equal(t, http.StatusForbidden, status)
	r.endRefused()
}

func TestTheTemplateIsTheModelsFaultOnlyIfItsReplyIsRefused(t *testing.T) {
	for _, c := range []struct {
		name, reply, next string
		want              rollout.StopReason
	}{
		{"the reply", "forbidden", "on", rollout.StopRefused},
		{"the program's message", "a", "forbidden", rollout.StopFailed},
		{"both", "forbidden", "forbidden", rollout.StopFailed},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := refusalSetup()
			s.abilities = func(a *policy.Abilities) { a.Continue = nil }
			r := open(t, s)
			status, _ := post(t.Context(), r.session, chatPath, body(user("hi"), r.chat(c.reply, user("hi")), user(c.next)))
			require.Equal(t, http.StatusBadRequest, status)
			end, err := r.session.Finish(rollout.StopProgramFailed, nil)
			require.NoError(t, err)
			assert.Equal(t, c.want, end.Reason())
		})
	}
}
