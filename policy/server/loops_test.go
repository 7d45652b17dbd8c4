package server

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/internal/dialect"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAReplyEndsWithThePartThatCompletesItsLoop(t *testing.T) {
	text := "So: " + strings.Repeat("again, ", 500)
	for name, c := range map[string]struct {
		inParts           bool
		limit             int
		sampled, requests int
	}{
		"no limit":              {sampled: 2000, requests: 1},
		"the parts of the pool": {inParts: true, limit: 600, sampled: 1024, requests: 2},
		"parts for the limit":   {limit: 600, sampled: 1200, requests: 2},
		"a small limit":         {limit: 30, sampled: 512, requests: 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t, answerOK)
			p := probed(t, s)
			p.fleet.inParts.Store(c.inParts)
			p.served.common.Load().Window = 0
			before := len(s.requests())
			s.complete = func(w http.ResponseWriter, a *asked) { writeJSON(w, stoppingAnswer(a, text)) }
			sp := sampling(2000)
			sp.MaxRepeated = c.limit
			got, err := p.Generate(t.Context(), prompt(1), sp)
			require.NoError(t, err)
			require.Equal(t, scripted.Encode(text[:c.sampled]), got.Tokens)
			require.Equal(t, rollout.FinishLength, got.Finish)
			require.Len(t, s.requests()[before:], c.requests)
		})
	}
}

func TestOnlyLikeServersContinueAReply(t *testing.T) {
	of := func(dialects ...*dialect.Dialect) (up []*probeResult) {
		for _, d := range dialects {
			s := new(probeResult)
			s.id.Dialect = d
			up = append(up, s)
		}
		return up
	}
	require.True(t, canContinueReplies(of(dialect.SGLang(), dialect.SGLang())))
	require.False(t, canContinueReplies(of(dialect.VLLM(), dialect.SGLang())))
	require.False(t, canContinueReplies(of(&dialect.Dialect{})))
}
