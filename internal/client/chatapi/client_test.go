package chatapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/fault/blame"
	"focus/rollout"
)

const hello = `{"choices": [{"message": {"content": "hello"}, "finish_reason": "stop"}]}`

// api answers the body of a request, without a network. Status 429 asks for a wait of 7 seconds.
type api func(request string) (int, string)

func (a api) RoundTrip(r *http.Request) (*http.Response, error) {
	request, err := io.ReadAll(r.Body)
	status, body := a(string(request))
	response := &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
	if status == 429 {
		response.Header.Set("Retry-After", "7")
	}
	return response, err
}

func clientOf(t *testing.T, c Config, a api) *Client {
	c.URL, c.Model = "http://127.0.0.1:1", "m"
	client, err := New(c)
	require.NoError(t, err)
	client.http.Transport, client.key = a, "sk-secret"
	return client
}

func TestRequestIsOneThatAStrictAPIAccepts(t *testing.T) {
	var sent string
	c := clientOf(t, Config{ExtraBody: map[string]any{"seed": nil, "reasoning_effort": "low"}}, func(r string) (int, string) {
		sent = r
		if gjson.Get(r, "max_tokens").Exists() {
			return 400, `{"error": {"message": "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead."}}`
		}
		return 200, hello
	})
	a, b := rollout.ToolCall{ID: "a", Name: "f", Arguments: []byte(`{}`)}, rollout.ToolCall{ID: "b", Name: "f", Arguments: []byte(`{"x":1.0}`)}
	broken := rollout.ToolCall{ID: "c", Name: "f", Arguments: []byte(`{"x`)}
	_, err := c.Ask(t.Context(), Request{Sampling: rollout.SamplingParams{TopP: 1, MaxTokens: 9}, Tools: []rollout.ToolSchema{{Name: "f"}}, Messages: []rollout.Message{
		{Role: "assistant", ToolCalls: []rollout.ToolCall{a, b}}, rollout.ToolResult(b, "2"), rollout.ToolResult(a, ""),
		{Role: "assistant", ToolCalls: []rollout.ToolCall{broken}}, rollout.ToolResult(broken, "no"),
	}})
	require.NoError(t, err)
	assert.JSONEq(t, `{"model": "m", "temperature": 0, "top_p": 1, "max_completion_tokens": 9, "reasoning_effort": "low",
		"tools": [{"type": "function", "function": {"name": "f", "parameters": {"type": "object", "properties": {}}}}],
		"messages": [
			{"role": "assistant", "tool_calls": [
				{"id": "a", "type": "function", "function": {"name": "f", "arguments": "{}"}},
				{"id": "b", "type": "function", "function": {"name": "f", "arguments": "{\"x\":1.0}"}}]},
			{"role": "tool", "tool_call_id": "a", "content": ""}, {"role": "tool", "tool_call_id": "b", "content": "2"},
			{"role": "assistant", "content": "\nf({\"x)"}, {"role": "user", "content": "no"}]}`, sent)
}

// The requests are those that version 0.2.0 sends.
func TestRequestsKeepTheirBytes(t *testing.T) {
	var sent []string
	c := clientOf(t, Config{}, func(r string) (int, string) {
		sent = append(sent, r)
		return 200, `{"choices": [{"message": {"content": [{"type": "text", "text": "a<"}, {"type": "text", "text": "b"}], "reasoning": "hm",
			"tool_calls": [{"id": "a", "function": {"name": "f"}}]}}]}`
	})
	call := rollout.ToolCall{ID: "a", Name: "f", Arguments: []byte(`{}`)}
	want := rollout.Message{Role: "assistant", Content: "a<b", Reasoning: "hm", ToolCalls: []rollout.ToolCall{call}}
	for i, key := range []string{"reasoning_content", "reasoning"} {
		reply, err := c.Ask(t.Context(), Request{Messages: []rollout.Message{rollout.User(""), want, rollout.ToolResult(call, "")}})
		require.NoError(t, err)
		assert.Equal(t, want, reply.Message)
		assert.Equal(t, `{"messages":[{"content":"","role":"user"},{"content":"a\u003cb","`+key+`":"hm","role":"assistant",`+
			`"tool_calls":[{"function":{"arguments":"{}","name":"f"},"id":"a","type":"function"}]},`+
			`{"content":"","role":"tool","tool_call_id":"a"}],"model":"m","seed":0,"temperature":0,"top_p":0}`, sent[i])
	}
}

func TestErrorsHaveAVerdictAndTheServersWords(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string
		verdict    blame.Verdict
		tries      int
	}{
		{401, `{"error": {"message": "wrong key sk-secret"}}`, `key rejected.*wrong key \[api key\]`, blame.Job, 1},
		{429, `{"error": {"message": "pay", "code": "insufficient_quota"}}`, "no credit left.*pay", blame.Job, 1},
		{429, `slow down`, "rate limit.*slow down", blame.Gone, 6},
		{503, `{"error": "Loading model"}`, "not ready yet.*Loading model", blame.Gone, 6},
		{400, `{"message": "bad tool"}`, "bad tool", blame.Refused, 1},
		{200, `{"error": {"message": "upstream"}}`, "upstream", blame.Infrastructure, 6},
		{200, `{"choices": [{}]}`, "not that of a chat API", blame.Infrastructure, 6},
		{200, strings.Replace(hello, "stop", "abort", 1), "abort", blame.Infrastructure, 6},
		{200, strings.Replace(hello, "stop", "content_filter", 1), "content_filter", blame.Refused, 1},
		{200, strings.Replace(hello, "stop", "content_filter: PROHIBITED_CONTENT", 1), "PROHIBITED", blame.Refused, 1},
		{200, `{"choices": [{"finish_reason": "content_filter: OTHER"}]}`, "content_filter", blame.Refused, 1},
		{403, `{"error": {"message": "flagged", "metadata": {"reasons": ["x"]}}}`, "refuses this prompt.*flagged", blame.Refused, 1},
		{429, `{"error": {"message": "Request too large for m on tokens per min (TPM)"}}`, "too large", blame.Refused, 1},
		{529, `{"error": {"message": "Overloaded"}}`, "overloaded", blame.Gone, 6},
		{200, `{"error": {"message": "upstream", "code": 429}}`, "rate limit.*upstream", blame.Gone, 6},
		{200, `{"choices": [{"message": {"content": "he"}, "error": {"message": "upstream", "code": 502}}]}`, "502.*upstream", blame.Gone, 6},
	} {
		synctest.Test(t, func(t *testing.T) {
			tries := 0
			_, err := clientOf(t, Config{}, func(string) (int, string) { tries++; return c.status, c.body }).Ask(t.Context(), Request{})
			require.Error(t, err, c.body)
			assert.Regexp(t, c.want, err.Error())
			assert.Equal(t, c.verdict, blame.Of(err), c.body)
			assert.Equal(t, c.tries, tries, c.body)
		})
	}
}

func TestRateLimits(t *testing.T) {
	for _, c := range []struct {
		name   string
		config Config
		// The server answers once in each period.
		period, want time.Duration
	}{
		{"requests", Config{RequestsPerMinute: 30, Timeout: time.Second}, 0, 18 * time.Second},
		{"tokens", Config{TokensPerMinute: 600}, 0, 90 * time.Second},
		{"a queue uses up no retries", Config{Retries: 2}, 7 * time.Second, 63 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var last atomic.Int64
				client := clientOf(t, c.config, func(string) (int, string) {
					if n := int64(1 + time.Since(began)/max(1, c.period)); c.period > 0 && last.Swap(n) == n {
						return 429, ""
					}
					return 200, hello
				})
				var all sync.WaitGroup
				for range 10 {
					all.Go(func() {
						_, err := client.Ask(t.Context(), Request{PromptTokens: 60, Sampling: rollout.SamplingParams{MaxTokens: 40}})
						assert.NoError(t, err)
					})
				}
				all.Wait()
				assert.Equal(t, c.want, time.Since(began))
			})
		})
	}
}

func TestAReplyGetsTheRestOfTheWindow(t *testing.T) {
	const full = `{"error": {"message": "This model's maximum context length is 2048 tokens."}}`
	ask := func(status int, withoutLimit string) (Reply, error) {
		return clientOf(t, Config{}, func(r string) (int, string) {
			if gjson.Get(r, "max_tokens").Exists() {
				return 400, full
			}
			return status, withoutLimit
		}).Ask(t.Context(), Request{Sampling: rollout.SamplingParams{MaxTokens: 2040}})
	}
	reply, err := ask(200, hello)
	require.NoError(t, err)
	assert.Equal(t, "hello", reply.Message.Content)
	for _, body := range []string{full, `{"error": "max_tokens is required"}`} {
		var e *Error
		_, err = ask(400, body)
		require.ErrorAs(t, err, &e)
		assert.True(t, e.Full, body)
	}
}

func TestPasswordIsSentButNotShown(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		assert.Equal(t, "SECRET", password)
		http.Error(w, "wrong password "+password, http.StatusUnauthorized)
	}))
	defer s.Close()
	c, err := New(Config{URL: strings.Replace(s.URL, "//", "//me:SECRET@", 1)})
	require.NoError(t, err)
	err = c.Probe(t.Context(), rollout.DefaultSampling())
	require.ErrorContains(t, err, "key rejected")
	assert.NotContains(t, err.Error(), "SECRET")
}

func TestStatus403StopsAJobOnlyIfTheKeyIsBad(t *testing.T) {
	revoked := false
	c := clientOf(t, Config{}, func(r string) (int, string) {
		if revoked || strings.Contains(r, "flagged") {
			return 403, "Forbidden"
		}
		return 200, hello
	})
	c.probe = &Request{}
	flagged := Request{Messages: []rollout.Message{rollout.User("flagged")}}
	_, err := c.Ask(t.Context(), flagged)
	assert.Equal(t, blame.Refused, blame.Of(err))
	revoked = true
	_, err = c.Ask(t.Context(), flagged)
	assert.Equal(t, blame.Job, blame.Of(err))
}

func TestTheAPIKnowsWhichLimitCutAReply(t *testing.T) {
	for _, tc := range []struct {
		name  string
		usage string
		full  bool
	}{
		{"all tokens were used", `{"completion_tokens": 512}`, false},
		{"no usage", `{}`, false},
		{"few tokens were used", `{"completion_tokens": 100}`, true},
		{"reasoning is only in the total", `{"prompt_tokens": 8, "completion_tokens": 3, "total_tokens": 519}`, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			reply, err := clientOf(t, Config{}, func(string) (int, string) {
				return 200, `{"choices": [{"message": {}, "finish_reason": "length"}], "usage": ` + tc.usage + `}`
			}).Ask(t.Context(), Request{Sampling: rollout.SamplingParams{MaxTokens: 512}})
			require.NoError(t, err)
			assert.True(t, reply.Cut, tc.usage)
			assert.Equal(t, tc.full, reply.Full, tc.usage)
		})
	}
}

func TestEachWordingOfAFullContext(t *testing.T) {
	for _, text := range []string{
		"Input validation error: `inputs` tokens + `max_new_tokens` must be <= 4097",
		"Input validation error: `inputs` must have less than 4096 tokens",
		"input length and `max_tokens` exceed context limit",
		"This model's maximum prompt length is 131072",
	} {
		reply, err := clientOf(t, Config{}, func(string) (int, string) { return 422, `{"error": "` + text + `"}` }).Ask(t.Context(), Request{})
		assert.True(t, Overflows(reply, err), text)
	}
}
