package openai

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/turn/picture/picturetest"
	"focus/parser"
	"focus/rollout"
)

func words(t *testing.T) vocabulary {
	v, err := loadVocabulary()
	require.NoError(t, err)
	return v
}

func TestIDsHoldTheWholeConversation(t *testing.T) {
	v, random := words(t), rand.New(rand.NewPCG(1, 2))
	pieces := []string{" ", "\r\n", "word", "\x00", "🦆", "<|endoftext|>", "<|im_end|>", markTexts[markCall], "</think>", strings.Repeat("語", 180)}
	text := func() (s string) {
		for range random.IntN(4) {
			s += pieces[random.IntN(len(pieces))]
		}
		return s
	}
	for range 100 {
		call := rollout.ToolCall{ID: text(), Name: text(), Arguments: []byte(text())}
		want := []rollout.Message{
			rollout.User(text()),
			{Role: rollout.RoleAssistant, Content: text(), Reasoning: text(), ToolCalls: []rollout.ToolCall{call, call}},
			{Role: rollout.RoleTool, Content: text(), ToolCallID: call.ID},
		}
		for range random.IntN(4) {
			m := &want[random.IntN(len(want))]
			*m = m.WithPicture(picturetest.New(t, 40, 8, random.IntN(9)))
			m.Content += text()
		}
		got, err := v.messages(v.appendPrompt(rollout.Tokens{}, want))
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestLongTextHasTheCountOfTiktoken(t *testing.T) {
	v, text := words(t), strings.Repeat("A long text, 1234 words.\nIt goes on. ", 100)
	assert.Len(t, v.appendText(nil, text), len(v.bpe.EncodeOrdinary(text)))
}

func TestOnlyWholeNativeCallsRun(t *testing.T) {
	v := words(t)
	calling := func(arguments string) rollout.Message {
		return rollout.Message{ToolCalls: []rollout.ToolCall{{ID: "a", Name: "f", Arguments: []byte(arguments)}}}
	}
	for _, c := range []struct {
		reply  rollout.Message
		finish rollout.Finish
		want   rollout.ActionKind
	}{
		{calling(`{"x": 1}`), rollout.FinishStop, rollout.ActionToolCalls},
		{calling(`{"x": 1}`), rollout.FinishLength, rollout.ActionInvalid},
		{calling(`{"x": `), rollout.FinishStop, rollout.ActionInvalid},
		{calling(`[1]`), rollout.FinishStop, rollout.ActionInvalid},
		{rollout.Assistant(`<tool_call>{"id": "a", "name": "f", "arguments": {}}</tool_call>`), rollout.FinishStop, rollout.ActionText},
	} {
		got := native{v}.Parse(parser.Reply{Tokens: v.appendBody(nil, c.reply), Finish: c.finish})
		assert.Equal(t, c.want, got.Action.Kind(), "%+v", c)
	}
}
