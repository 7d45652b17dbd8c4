package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestRewardsGetTheWholeReplyIfTheTemplateShortensThePrompt(t *testing.T) {
	const think = 9
	var s rollout.State
	for _, prompt := range []rollout.Tokens{rollout.NewTokens(1, 2, think), rollout.NewTokens(1, 2, 3, 4, 5, think)} {
		s = s.WithTurn(rollout.NewTurn(prompt, rollout.Completion{Tokens: []rollout.TokenID{3, 4}}))
	}
	prompt, generated := tokens(s)
	require.Equal(t, []rollout.TokenID{1, 2}, prompt)
	require.Equal(t, []rollout.TokenID{3, 4, 5, think, 3, 4}, generated)
}

func TestEachReplyInSegmentsLosesItsReasoning(t *testing.T) {
	var s rollout.State
	var want []rollout.Message
	for _, answer := range []string{"3", "4"} {
		s = s.WithMessages(rollout.User("guess"), rollout.Message{Role: rollout.RoleAssistant, Content: "<think>5?</think>" + answer})
		chunk := rollout.TokenChunk{Final: true, Reply: answer, Reasoning: "5?"}
		s = s.WithTurn(&rollout.Turn{Tag: rollout.TagTask, Covers: s.Messages.Len(), Transition: &rollout.Transition{Action: chunk}})
		want = append(want, rollout.User("guess"), rollout.Message{Role: rollout.RoleAssistant, Content: answer, Reasoning: "5?"})
	}
	require.Equal(t, want, parsedConversation(s))
}
