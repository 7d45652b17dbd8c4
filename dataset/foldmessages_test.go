package dataset

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestTheMessagesOfAFoldAreReadBack(t *testing.T) {
	notes := fold(sampled(rollout.NewTokens(7), 8))
	notes.Fold = &rollout.FoldConversation{
		Messages: []rollout.Message{rollout.User(""), {Role: rollout.RoleAssistant, Reasoning: "cut \xc3"}},
		Contents: [][]string{{"<", "hello", ">"}, {"cut \xc3"}},
		Tools:    []rollout.ToolSchema{{Name: "store"}},
	}
	rows, err := Build(chains("t", state(sampled(rollout.NewTokens(1), 2), notes, done(sampled(rollout.NewTokens(3), 4), 1))))
	require.NoError(t, err)

	written, err := marshal(rows.Samples[1].Info)
	require.NoError(t, err)
	require.NotContains(t, string(written), "hello")
	var read Sample
	require.NoError(t, json.Unmarshal(written, &read.Info))
	again, err := marshal(read.Info)
	require.NoError(t, err)
	require.Equal(t, string(written), string(again), "verify compares these")

	got, err := read.WithFoldMessages(rows.Samples)
	require.NoError(t, err)
	require.JSONEq(t, `[{"role": "user", "content": "<hello>"}, {"role": "assistant", "content": "cut \ufffd", "reasoning_content": "cut \ufffd"}]`, string(got.Messages))
	require.Contains(t, string(got.Tools), `"store"`)
}
