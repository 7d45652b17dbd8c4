package summary_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/context/internal/summary"
	"focus/rollout"
)

// ended returns a fold that ended with this reply.
func ended(finish rollout.Finish, action rollout.Action) rollout.State {
	turn := rollout.NewTurn(rollout.NewTokens(1), rollout.Completion{Finish: finish})
	turn.Transition = &rollout.Transition{Action: action, Done: true, Stop: rollout.StopAnswered}
	return rollout.NewState(rollout.Task{}, nil, nil, nil).WithMessages(rollout.Assistant("")).WithTurn(turn)
}

// A reply can be used only if it ended in an accepted way, has text and calls no tool.
func TestCheckReply(t *testing.T) {
	call := rollout.ToolCall{Name: "f"}
	words := rollout.Text{Content: " so it is\n"}
	whole := []rollout.Finish{rollout.FinishStop}
	for _, tc := range []struct {
		name     string
		end      rollout.State
		accepted []rollout.Finish
		text     string
		why      summary.Reason
	}{
		{"words", ended(rollout.FinishStop, words), whole, "so it is", ""},
		{"no words", ended(rollout.FinishStop, rollout.Text{Content: " \n"}), whole, "", summary.Empty},
		{"cut off", ended(rollout.FinishLength, words), whole, "", summary.Cut},
		{"cut off where that is accepted", ended(rollout.FinishLength, words), append(whole, rollout.FinishLength), "so it is", ""},
		{"given up", ended(rollout.FinishAbort, words), whole, "", summary.Aborted},
		{"text with a call", ended(rollout.FinishStop, rollout.Calls{Content: "so it is", Calls: []rollout.ToolCall{call}}), whole, "", summary.ToolCall},
		{"an empty list of calls", ended(rollout.FinishStop, rollout.Calls{Content: "so it is"}), whole, "so it is", ""},
		{"an attempt at a call", ended(rollout.FinishStop, rollout.Invalid{Status: rollout.ParseNone}), whole, "", summary.Unreadable},
		{"no reply", rollout.State{}, whole, "", summary.NoTurn},
	} {
		got := summary.CheckReply(tc.end, tc.accepted...)
		require.Equal(t, tc.text, got.Text, tc.name)
		require.Equal(t, tc.why, got.Reason, tc.name)
	}
}
