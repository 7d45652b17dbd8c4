package openai

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture/picturetest"
	"focus/policy"
	"focus/rollout"
)

func TestPromptsTellPicturesOfOneSizeApart(t *testing.T) {
	slowtest.Mark(t)
	p, err := Open(Config{URL: "http://127.0.0.1:1", Model: "m"})
	require.NoError(t, err)
	variant, err := p.withFields(map[string]json.RawMessage{"tool_choice": []byte(`"none"`)})
	require.NoError(t, err)
	sp := rollout.DefaultSampling()
	sp.MaxTokens = 8
	secondTurn := func(first, second int) policy.Prompt {
		all := []rollout.Message{
			rollout.User("This?").WithPicture(picturetest.New(t, 64, 64, first)),
			rollout.Assistant("No."),
			rollout.User("And this?").WithPicture(picturetest.New(t, 64, 64, second)),
		}
		prompt, err := variant.Prepare(all[:1], nil)
		require.NoError(t, err)
		prompt, err = variant.Continue(&rollout.Turn{Context: prompt.Tokens.Append(p.words.appendBody(nil, all[1])...), Covers: 2}, all, nil)
		require.NoError(t, err)
		r, err := p.request(prompt, sp)
		require.NoError(t, err)
		require.Equal(t, all, r.Messages)
		return prompt
	}
	prompt := secondTurn(1, 2)
	assert.Equal(t, prompt.Tokens.Sum(), secondTurn(1, 2).Tokens.Sum())
	assert.NotEqual(t, prompt.Tokens.Sum(), secondTurn(2, 1).Tokens.Sum())

	_, err = p.request(policy.Prompt{Tokens: rollout.NewTokens(prompt.Tokens.Slice()...)}, sp)
	require.ErrorIs(t, err, policy.ErrNoPictures)
}
