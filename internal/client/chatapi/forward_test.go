package chatapi

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
)

const forwardKey = "sk-of-the-judge"

// canned is what a server answers.
type canned struct {
	status int
	body   string
	// breaks says that the connection breaks behind the body.
	breaks bool
}

// cannedServer gives its answers in turn, and then repeats the last one.
type cannedServer struct {
	answers []canned
	got     []*http.Request
}

func (s *cannedServer) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := s.answers[min(len(s.got), len(s.answers)-1)]
	s.got = append(s.got, r)
	var body io.Reader = strings.NewReader(answer.body)
	if answer.breaks {
		body = io.MultiReader(body, iotest.ErrReader(io.ErrUnexpectedEOF))
	}
	header := http.Header{"Location": {"http://127.0.0.1:2/v1"}}
	if strings.Contains(answer.body, "data:") {
		header.Set("Content-Type", "text/event-stream; charset=utf-8")
	}
	return &http.Response{StatusCode: answer.status, Header: header, Body: io.NopCloser(body)}, nil
}

func (s *cannedServer) forward(t *testing.T, r RawRequest) (RawAnswer, error) {
	c, err := New(Config{URL: "http://127.0.0.1:1", Retries: -1})
	require.NoError(t, err)
	c.key = forwardKey
	c.Over(s)
	r.Route = cmp.Or(r.Route, "/chat/completions")
	r.OnOutage = func() {}
	return c.Forward(blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: time.Minute}), r)
}

func TestWhichAnswersAProgramGets(t *testing.T) {
	const (
		tooLong = `{"error": {"message": "This model's maximum context length is 8192 tokens.", "code": 400}}`
		delta   = `data: {"choices": [{"delta": {"content": "PA"}, "finish_reason": null}]}` + "\n\n"
	)
	for _, c := range []struct {
		name, request string
		answer        canned
		// verdict is empty if the program gets the answer.
		verdict blame.Verdict
	}{
		{name: "embeddings", answer: canned{200, `{"data": [{"embedding": [0.50]}]}`, false}},
		{name: "a response without an error", answer: canned{200, `{"error": null, "output": []}`, false}},
		{name: "a stream of Chat", answer: canned{200, delta + "data: [DONE]\n\n", false}},
		{name: "a stream of Chat without DONE", answer: canned{200, delta + `data: {"choices": [{"finish_reason": "stop"}]}` + "\n\n", false}},
		{name: "a stream of Messages", answer: canned{200, "event: message_stop\r\n" + `data: {"type": "message_stop"}` + "\r\n\r\n", false}},
		{name: "a stream of Responses", answer: canned{200, `data: {"type": "response.completed", "response": {"error": null}}` + "\n\n", false}},
		{name: "too long", answer: canned{400, tooLong, false}},
		{name: "too long, in a stream", answer: canned{200, "data: " + tooLong + "\n\n", false}},
		{name: "too many bytes", answer: canned{413, "<html>", false}},

		{name: "too long for any prompt", request: `{"max_tokens": 8192}`, answer: canned{400, tooLong, false}, verdict: blame.Refused},
		{name: "an error that repeats the request", request: `{"x": "Context window"}`, answer: canned{400, `{"detail": "bad x: Context window"}`, false}, verdict: blame.Refused},
		{name: "a request that speaks of models", request: `{"x": "unknown model"}`, answer: canned{400, `{"detail": "bad x: unknown model"}`, false}, verdict: blame.Refused},
		{name: "an unknown field", answer: canned{422, `{"detail": "extra field"}`, false}, verdict: blame.Refused},
		{name: "a bad request, in a stream", answer: canned{200, `data: {"type": "error", "code": "invalid_prompt"}` + "\n\n", false}, verdict: blame.Refused},

		{name: "a rejected key", answer: canned{401, `{"error": "bad key ` + forwardKey + `"}`, false}, verdict: blame.Job},
		{name: "no such model or route", answer: canned{404, "", false}, verdict: blame.Job},
		{name: "no such model at a router", answer: canned{400, `{"error": {"message": "Invalid model name passed in"}}`, false}, verdict: blame.Job},
		{name: "an API that the server lacks", answer: canned{501, "", false}, verdict: blame.Job},
		{name: "a web page", answer: canned{200, "<html>", false}, verdict: blame.Job},
		{name: "a redirect", answer: canned{307, "", false}, verdict: blame.Job},

		{name: "a rate limit", answer: canned{429, "", false}, verdict: blame.Gone},
		{name: "status 500", answer: canned{500, "", false}, verdict: blame.Gone},
		{name: "a broken connection", answer: canned{200, "{}", true}, verdict: blame.Gone},
		{name: "half of the JSON", answer: canned{200, `{"choices": [`, false}, verdict: blame.Gone},
		{name: "a stream without its end", answer: canned{200, delta, false}, verdict: blame.Gone},
		{name: "an overload, in a stream", answer: canned{200, `data: {"type": "error", "error": {"type": "overloaded_error"}}` + "\n\n", false}, verdict: blame.Gone},
		{name: "a failed response", answer: canned{200, `data: {"type": "response.failed", "response": {"error": {"code": "server_error"}}}` + "\n\ndata: [DONE]\n\n", false}, verdict: blame.Gone},
		{name: "an aborted reply", answer: canned{200, `{"choices": [{"finish_reason": "abort"}]}`, false}, verdict: blame.Gone},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &cannedServer{answers: []canned{c.answer}}
				answer, err := server.forward(t, RawRequest{Body: []byte(cmp.Or(c.request, "{}"))})
				require.Equal(t, c.verdict, blame.Of(err), err)
				require.Equal(t, c.verdict == blame.Gone, errors.Is(err, blame.ErrStillGone))
				require.Equal(t, c.verdict == blame.Gone, len(server.got) > 1, "only an outage is tried again")
				if err != nil {
					require.NotContains(t, err.Error(), forwardKey)
					return
				}
				require.Equal(t, RawAnswer{c.answer.status, strings.Contains(c.answer.body, "data:"), []byte(c.answer.body)}, answer)
			})
		})
	}
}

func TestNoAnswerThatIsPassedOnHasTheKey(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusBadRequest} {
		server := &cannedServer{answers: []canned{{status, `{"message": "prompt is too long for ` + forwardKey + `"}`, false}}}
		answer, err := server.forward(t, RawRequest{})
		require.NoError(t, err)
		require.Contains(t, string(answer.Body), "too long")
		require.NotContains(t, string(answer.Body), forwardKey)
	}
}

func TestHeadersOfARequestThatIsPassedOn(t *testing.T) {
	ofProgram := http.Header{"Authorization": {"Bearer own"}, "X-Api-Key": {"own"}, "Openai-Project": {"p"}, "Anthropic-Beta": {"b"}}
	for _, c := range []struct {
		name, route string
		anthropic   bool
		want        http.Header
	}{
		{"Chat", "/chat/completions", false, http.Header{"Authorization": {"Bearer " + forwardKey}}},
		{"Messages at vLLM", "/messages", false, http.Header{"Authorization": {"Bearer " + forwardKey}}},
		{"Messages at Anthropic", "/messages", true, http.Header{"X-Api-Key": {forwardKey}, "Anthropic-Version": {"2023-06-01"}}},
		{"Chat at Anthropic", "/chat/completions", true, http.Header{"Authorization": {"Bearer " + forwardKey}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := &cannedServer{answers: []canned{{200, "{}", false}}}
			_, err := server.forward(t, RawRequest{Route: c.route, Header: ofProgram, Anthropic: c.anthropic})
			require.NoError(t, err)
			c.want.Set("Content-Type", "application/json")
			c.want.Set("Anthropic-Beta", "b")
			require.Equal(t, c.want, server.got[0].Header)
			require.Equal(t, "http://127.0.0.1:1/v1"+c.route, server.got[0].URL.String())
		})
	}
}
