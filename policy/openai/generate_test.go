package openai

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env/reply"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func TestHiddenReasoningReachesTheLimitAndNotTheWindow(t *testing.T) {
	slowtest.Mark(t)
	for _, tc := range []struct {
		name  string
		spent int
		want  rollout.StopReason
	}{
		{"all tokens were used", 512, rollout.StopMaxTokens},
		{"few tokens were used", 100, rollout.StopContextFull},
	} {
		t.Run(tc.name, func(t *testing.T) {
			api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprintf(w, `{"choices": [{"message": {"content": "It"}, "finish_reason": "length"}], "usage": {"completion_tokens": %d}}`, tc.spent)
			}))
			t.Cleanup(api.Close)
			p, err := Open(Config{URL: api.URL, Model: "m"})
			require.NoError(t, err)
			a, err := agent.New(agent.Config{Policy: p, Env: reply.Env{}, Parser: native{p.words}, MaxTokens: 512})
			require.NoError(t, err)
			s, err := a.Start(t.Context(), rollout.Task{ID: "t", Messages: []rollout.Message{rollout.User("2+2?")}}, "0")
			require.NoError(t, err)
			s, err = a.Run(t.Context(), s)
			require.NoError(t, err)
			require.Equal(t, tc.want, s.Reason())
			require.Equal(t, "It", s.Messages.At(1).Content)
		})
	}
}
