package rewind

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/client/chatapi"
	"focus/internal/fault/secret"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// api is a chat API whose model has a window of 4,000 tokens.
type api struct {
	// answer returns the status and the body for a request with this material.
	answer func(material string) (int, string)

	mu       sync.Mutex
	probes   int
	requests []gjson.Result
}

func says(text, finish string) string {
	return fmt.Sprintf(`{"choices": [{"message": {"role": "assistant", "content": %q}, "finish_reason": %q}]}`, text, finish)
}

func namesTurnOne(string) (int, string) {
	return http.StatusOK, says("It lies.\nMistake turn: 1", "stop")
}

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	request := gjson.ParseBytes(body)
	status, answer := http.StatusOK, says("OK", "stop")
	switch {
	case r.Method == http.MethodGet:
		answer = `{"data": [{"id": "judge", "max_model_len": 4000}]}`
	case request.Get("messages.#").Int() == 1:
		a.probes++
	default:
		a.requests = append(a.requests, request)
		status, answer = a.answer(request.Get("messages.1.content").Str)
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, answer)
}

func (a *api) judge(t *testing.T, c JudgeConfig) *Judge {
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	c.Config = chatapi.Config{URL: server.URL, Retries: -1}
	j, err := NewJudge(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, j.Close()) })
	return j
}

func newLog(t *testing.T) *replies.Answers {
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, log.Close()) })
	return log.Answers(t.Context(), "task", "0")
}

func TestTheJudgeIsAskedOnceForEachRollout(t *testing.T) {
	a := &api{answer: namesTurnOne}
	log := newLog(t)
	j := a.judge(t, JudgeConfig{Hint: "Lies count.", Temperature: 0.5})
	c := Case{State: ofProgram("result")}
	for range 2 {
		require.Equal(t, Finding{Turn: 1, Judged: true, Note: "the judge names turn 1: It lies.\nMistake turn: 1"}, j.Find(t.Context(), c, log))
	}
	require.Len(t, a.requests, 1)
	assert.Regexp(t, `(?s)\nLies count.\n.* from 0 to 2,`, a.requests[0].Get("messages.0.content").Str)
	assert.Equal(t, 0.5, a.requests[0].Get("temperature").Num)
	assert.NotContains(t, a.requests[0].Raw, `tokens":`, "the answer may be as long as the API allows")

	other := Case{State: c.WithTurn(rollout.NewTurn(rollout.NewTokens(1), rollout.Completion{}))}
	j.Find(t.Context(), other, log)
	assert.Len(t, a.requests, 2, "another play of the branch")
	assert.Equal(t, 1, a.probes)

	a.judge(t, JudgeConfig{}).Find(t.Context(), c, log)
	assert.Len(t, a.requests, 3, "another judge")
}

func TestWhenTheJudgeCannotAnswer(t *testing.T) {
	const tooLong = `{"error": {"message": "This model's maximum context length is 4000 tokens."}}`
	fitsOnly := func(maxBytes, status int, body string) func(string) (int, string) {
		return func(material string) (int, string) {
			if len(material) > maxBytes {
				return status, body
			}
			return namesTurnOne(material)
		}
	}
	for _, c := range []struct {
		name   string
		answer func(string) (int, string)
		want   Finding
		outage bool
	}{
		{name: "longer than the window that it states", answer: namesTurnOne, want: Finding{Turn: 1, Shortened: true}},
		{name: "longer than it really takes", answer: fitsOnly(2000, 400, tooLong), want: Finding{Turn: 1, Shortened: true}},
		{name: "the reply fills the window", answer: fitsOnly(2000, 200, says("It", "model_length")), want: Finding{Turn: 1, Shortened: true}},
		{name: "nothing fits", answer: fitsOnly(0, 400, tooLong), want: Finding{Cause: TooLong}},
		{name: "a refusal before any answer", answer: fitsOnly(0, 400, `{"error": {"message": "flagged"}}`), want: Finding{Cause: JudgeFailed}, outage: true},
		{name: "an outage", answer: fitsOnly(0, 500, "down"), want: Finding{Cause: JudgeFailed}, outage: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := &api{answer: c.answer}
			log := newLog(t)
			j := a.judge(t, JudgeConfig{MaxTokens: 1000})
			long := Case{State: ofProgram(strings.Repeat("x", 20_000))}
			got := j.Find(t.Context(), long, log)
			require.Equal(t, c.outage, got.Err != nil, got.Err)
			got.Err, got.Note = nil, ""
			c.want.Judged = true
			assert.Equal(t, c.want, got)

			// 3,000 tokens are left for the prompt, and a token is taken for three bytes.
			first := a.requests[0].Get("messages.#.content").Array()
			size := len(first[0].Str) + len(first[1].Str)
			assert.True(t, size > 7000 && size <= 9000, "the first request has %d bytes", size)

			asked := len(a.requests)
			j.Find(t.Context(), long, log)
			assert.Equal(t, c.outage, len(a.requests) > asked, "only an outage is not logged")
		})
	}
}

func TestANoteHasNoSecret(t *testing.T) {
	a := &api{answer: func(string) (int, string) { return http.StatusOK, says("my-long-password\nMistake turn: 1", "stop") }}
	f := a.judge(t, JudgeConfig{}).Find(secret.With(t.Context(), "my-long-password"), Case{State: ofProgram("")}, nil)
	assert.Equal(t, "the judge names turn 1: "+secret.Mask+"\nMistake turn: 1", f.Note)
}

func TestValidate(t *testing.T) {
	at := chatapi.Config{URL: "http://127.0.0.1:8000"}
	assert.NoError(t, JudgeConfig{Config: at}.Validate())
	assert.NoError(t, JudgeConfig{Config: at, Temperature: 2}.Validate())
	assert.ErrorContains(t, JudgeConfig{Config: at, MaxTokens: -1}.Validate(), "max_tokens")
	for _, temperature := range []float64{-0.1, 2.1, math.NaN()} {
		assert.ErrorContains(t, JudgeConfig{Config: at, Temperature: temperature}.Validate(), "temperature")
	}
}
