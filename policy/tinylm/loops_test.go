package tinylm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/repetition"
	"focus/policy"
	"focus/rollout"
)

func TestPolicyEndsSoonAfterALoop(t *testing.T) {
	p := startPolicy(t, PolicyConfig{})
	for first := range rollout.TokenID(40) {
		prompt := policy.Prompt{Tokens: rollout.NewTokens(first)}
		sp := rollout.SamplingParams{TopP: 1, MaxTokens: 256}
		whole, err := p.Generate(t.Context(), prompt, sp)
		require.NoError(t, err)
		sp.MaxRepeated = repetition.Least
		end := repetition.End(whole.Tokens[:200], sp.MaxRepeated)
		if end == 0 {
			continue
		}
		got, err := p.Generate(t.Context(), prompt, sp)
		require.NoError(t, err)
		require.Equal(t, whole.Tokens[:(end+31)/32*32], got.Tokens)
		require.Equal(t, rollout.FinishLength, got.Finish)
		return
	}
	t.Fatal("no prompt makes the model loop")
}
