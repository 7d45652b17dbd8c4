package program

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/resume/replies"
	"focus/rollout"
)

func TestAWholeRolloutComesBackInTheNextLife(t *testing.T) {
	task := rollout.Task{ID: "a"}
	call := rollout.ToolCall{ID: "1", Name: "f", Arguments: []byte(`{ "a": "<" `)} // JSON would change or refuse it
	tools := []rollout.ToolSchema{{Name: "f", Parameters: []byte(`{ }`)}}
	s := rollout.NewState(task, []rollout.Message{rollout.User("go")}, nil, nil)
	turn := func(prompt rollout.Tokens, messages rollout.List[rollout.Message], a rollout.Action) *rollout.Turn {
		t := rollout.NewTurn(prompt, rollout.Completion{Tokens: []rollout.TokenID{7, 8}, Logprobs: []float32{0, -0.1}})
		t.Transition, t.Attempts = &rollout.Transition{Action: a}, []rollout.Attempt{{Call: call}}
		reply := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}, Sampled: t.Sampled()}
		t.Conversation = &rollout.Conversation{Messages: messages.Append(reply), Tools: tools}
		return t
	}
	first := turn(rollout.NewTokens(1, 2), s.Messages, rollout.Calls{Calls: []rollout.ToolCall{call}})
	second := turn(first.Context.Append(3), first.Conversation.Messages, rollout.Text{})
	side := turn(rollout.NewTokens(4), s.Messages, rollout.Invalid{Feedback: "no"})
	second.Earlier = first
	side.Agent = "1"
	side.Conversation.Tools = nil
	side.Conversation.Name = "judge"
	s = s.WithTurn(first, second, side).Ended(rollout.StopTimeLimit, nil)
	s.Messages = second.Conversation.Messages
	s.Counts = map[string]int{"rows": 2}
	s.Settled = &rollout.Transition{Outcome: new(0.0), Agents: rollout.AgentScores{"judge": new(1.0), "other": nil}}

	dir := t.TempDir()
	log, err := replies.Open(dir, replies.Header{})
	require.NoError(t, err)
	require.NoError(t, logRollout(log.Answers(t.Context(), task.ID, "0"), s, lineage{}))
	require.NoError(t, log.Close())

	log, err = replies.Open(dir, replies.Header{})
	require.NoError(t, err)
	defer func() { assert.NoError(t, log.Close()) }()
	_, ok := loggedRollout(log.Answers(t.Context(), task.ID, "1"), task, lineage{})
	assert.False(t, ok, "another branch")
	got, ok := loggedRollout(log.Answers(t.Context(), task.ID, "0"), task, lineage{})
	require.True(t, ok)

	// Lists are compared by their items, and not by how they share memory.
	plain := func(s rollout.State) []any {
		all, turns := []any{s.Task, s.Seed, s.Messages.AppendTo(nil), s.Stop, s.Truncated, s.Counts, s.Settled}, slices.Collect(s.Turns())
		for _, turn := range turns {
			rest, c := *turn, turn.Conversation
			rest.Context = rollout.Tokens{}
			rest.Conversation = nil
			rest.Earlier = nil
			all = append(all, rest, turn.Context.Slice(), c.Messages.AppendTo(nil), c.Tools, c.Name, slices.Index(turns, turn.Earlier))
		}
		return all
	}
	assert.Equal(t, plain(s), plain(got))
}
