package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/scripted"
	"focus/rollout"
)

// A rollout whose first call is begun for the model ends with the same ids as one that samples all of it.
func TestPrefillIsContinuedAndNotSampled(t *testing.T) {
	call := add(2)
	want := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(call, "two"))}))
	for _, at := range []int{len("<tool_call>"), 20} {
		a := newAgent(t, Config{Policy: scripted.New(scripted.Say(call[at:], "two"))})
		path, err := a.Play(t.Context(), Expansion{Task: rollout.Task{ID: "t", Prefill: call[:at]}})
		require.NoError(t, err)
		got := path[0].State
		require.InDelta(t, 2, reward(t, got), 0)
		require.Equal(t, want.Last().Context.Slice(), got.Last().Context.Slice())
		require.Equal(t, want.Messages.AppendTo(nil), got.Messages.AppendTo(nil))
		require.Equal(t, want.Generated()-len(scripted.Encode(call[:at])), got.Generated())
	}
}

func TestAPrefillOpensTheReasoningOnce(t *testing.T) {
	for _, c := range []struct{ name, header, prefill string }{
		{"the template opens it", "<think>\n", "First,"},
		{"the prefill does", "", "<think>\nFirst,"},
		{"both do", "<think>\n", "<think>\nFirst,"},
	} {
		a := newAgent(t, Config{Policy: withTemplate(t, chatml(c.header), " hm</think>42"), Env: counting{}})
		path, err := a.Play(t.Context(), Expansion{Task: rollout.Task{ID: "t", Prefill: c.prefill}})
		require.NoError(t, err)
		turn := path[0].State.Last()
		require.Contains(t, contextsOf([]*rollout.Turn{turn})[0], "assistant\n<think>\nFirst, hm</think>", c.name)
		require.Equal(t, "42", turn.Reply.Content, c.name)
	}
}
