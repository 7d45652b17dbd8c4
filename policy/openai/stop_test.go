package openai

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env/reply"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func TestAReplyOfTheAPIIsCutAtItsStopString(t *testing.T) {
	slowtest.Mark(t)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"choices": [{"message": {"reasoning_content": "then </code>", "content": " f()\n</code>. More"}, "finish_reason": "stop"}]}`)
	}))
	t.Cleanup(api.Close)
	p, err := Open(Config{URL: api.URL, Model: "m"})
	require.NoError(t, err)
	a, err := agent.New(agent.Config{Policy: p, Env: reply.Env{}, Parser: native{p.words}})
	require.NoError(t, err)
	prompt, err := p.Prepare([]rollout.Message{rollout.User("?")}, nil)
	require.NoError(t, err)
	taken, err := a.Take(t.Context(), &agent.Expansion{}, &agent.Request{Prompt: prompt, Stop: []string{"</code>"}, KeepBlanks: true})
	require.NoError(t, err)
	require.Equal(t, "f()", taken.Message.Content)
	require.Equal(t, " f()\n", taken.AsSampled)
	require.Equal(t, "then </code>", taken.Message.Reasoning)
}
