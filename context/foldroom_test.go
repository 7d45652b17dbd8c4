package contexts_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAFoldInPlaceWithAWorkspaceNeedsRoomForTwoReplies(t *testing.T) {
	workspace, err := contexts.NewWorkspace(env.MemoryConfig{})
	require.NoError(t, err)
	m := summarize(t, contexts.SummarizeConfig{InPlace: true, Trigger: contexts.Turns{Every: 2}, MaxReplyTokens: 600})
	firstFoldTurn := func(window int) *rollout.Turn {
		w := evenWalk(2, 1000)
		w.window = window
		return foldTurns(w.play(t, agent.Config{}, workspace, m))[0]
	}
	needed := firstFoldTurn(100_000).PrefixLen + 2*600
	assert.True(t, firstFoldTurn(needed).InPlace)
	assert.False(t, firstFoldTurn(needed-1).InPlace)
}

// glancing gives each picture a single id, so that the pictures never outweigh a record.
type glancing struct{ seeing }

func (p glancing) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	var ids rollout.Tokens
	mark := scripted.Encode(pictureID)
	for _, m := range messages {
		for _, placed := range m.Pictures {
			ids = ids.AppendPicture(placed.Picture, mark, mark)
		}
	}
	prompt, err := p.Policy.Prepare(content.WithoutPictures(messages), tools)
	prompt.Tokens = ids.AppendFrom(prompt.Tokens, 0)
	return prompt, err
}

// onePictureAtATime returns an agent whose server refuses a request with several pictures.
func onePictureAtATime(t *testing.T, c contexts.SummarizeConfig) *agent.Agent {
	model := scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		switch {
		case c.N > 50:
			return nil, errors.New("the request does not get shorter")
		case len(c.Prompt.Tokens.Pictures(0)) > 1:
			return nil, &policy.Error{Kind: policy.KindRefused, Err: policy.ErrContextFull}
		}
		return append(scripted.Encode("notes"), scripted.IMEnd), nil
	})
	a, err := agent.New(agent.Config{
		Policy: glancing{seeing{model}}, Env: environment(t, envConfig{}), Context: summarize(t, c),
	})
	require.NoError(t, err)
	return a
}

func TestSmallPicturesAreLeftOutWhenTheRecordCannotGetShorter(t *testing.T) {
	a := onePictureAtATime(t, contexts.SummarizeConfig{MaxReplyTokens: 100})
	s, err := a.Compact(t.Context(), afterPictures(t, a), "")
	require.NoError(t, err)
	require.Equal(t, 1, s.Folds())
	assert.Equal(t, "b", pictureNames(s.Last().Context), "c stays after the fold, and of the others the oldest are left out")
}

// The parser trims the blanks from the text of a reply, but the prompt has their ids.
func TestARecentReplyCountsWithAllItsSampledIDs(t *testing.T) {
	w := evenWalk(3, 10)
	w.before = strings.Repeat(" ", 400)
	a := w.agent(t, agent.Config{}, prefix(t, contexts.PrefixSummaryConfig{KeepRecentTokens: 400}))
	s, err := a.Compact(t.Context(), steps(t, a, start(t, a), 3), "")
	require.NoError(t, err)
	steps(t, a, s, 1)
	assert.Equal(t, []int{2}, w.shown(w.prompts[3]))
}
