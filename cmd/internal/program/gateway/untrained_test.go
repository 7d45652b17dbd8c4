package gateway

import (
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/internal/client/chatapi"
	"focus/rollout"
)

func TestUntrainedPolicyAddsUntrainedTurnsAndPassesRefusalsOn(t *testing.T) {
	u := newUntrainedPolicy(modelSaying(t, "hi", agent.Config{}, Rules{}), rootExpansion(), newLifecycle(t.Context(), newCounter()))
	ask := func(name, body string) chatapi.RawAnswer {
		request := chatapi.RawRequest{Route: chatPath, Body: []byte(body), Header: http.Header{}}
		answer, err := u.ask(&otherCall{Model: name}, request)
		require.NoError(t, err)
		return answer
	}
	for _, name := range []string{"user", "critic"} {
		answer := ask(name, `{"messages": [{"role": "user", "content": "go"}]}`)
		require.Equal(t, "hi", messageOf(string(answer.Body))["content"])
	}
	require.Nil(t, u.life.stopCauses().unscoredRefusal)
	require.Equal(t, http.StatusBadRequest, ask("user", "no JSON").Status)
	require.NotNil(t, u.life.stopCauses().unscoredRefusal, "a refusal under any name costs the reward")

	counts, record := map[string]int{}, &Record{}
	turns := slices.Collect(u.finish(rollout.State{}, counts, record).Turns())
	require.Len(t, record.Turns, 2)
	require.Equal(t, []string{"critic", "user"}, []string{turns[0].Agent, turns[1].Agent})
	require.NotEqual(t, turns[0].Sampling.Seed, turns[1].Sampling.Seed)
	require.Equal(t, map[string]int{"rows": 2, "tokens.untrained": 2 * len(replyIDs("hi")), "refused.bad_request": 1}, counts)
}
