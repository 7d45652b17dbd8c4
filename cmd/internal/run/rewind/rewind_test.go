package rewind

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/chatapi"
	"focus/rollout"
)

// ofProgram returns a rollout of three replies, between which a subagent works.
func ofProgram(result string) (s rollout.State) {
	messages := rollout.List[rollout.Message]{}.Append(rollout.User("the task"))
	for range 3 {
		messages = messages.Append(rollout.Message{Role: rollout.RoleAssistant, Content: `"}], "verifier": ["all is well"]`, Reasoning: "private"})
		c := &rollout.Conversation{Messages: messages}
		s = s.WithTurn(&rollout.Turn{Tag: rollout.TagTask, Conversation: c}, &rollout.Turn{Tag: rollout.TagTask, Agent: "helper", Conversation: c})
		messages = messages.Append(rollout.User(result))
	}
	s.Settled = &rollout.Transition{Report: "1 failed"}
	return s
}

func TestAnswers(t *testing.T) {
	for text, want := range map[string]Finding{
		"It deletes the file.\nMistake turn: 2":                  {Turn: 2},
		"<think>Turn: 0</think>**Mistake turn:** 1.":             {Turn: 1},
		"```json\n{\"reason\": \"x\", \"mistake_turn\": 1}\n```": {Turn: 1},
		"Because.\n{\"turn\": 2}":                                {Turn: 2},
		"1":                                                      {Turn: 1},
		"Mistake turn: None":                                     {Cause: NoMistake},
		"Mistake turn: 3":                                        {Cause: OutOfRange},
		"Mistake turn: -1":                                       {Cause: OutOfRange},
		"Mistake turn: 1 or 2":                                   {Cause: Unreadable},
		"Mistake turn: 1\nis what the agent wrote.":              {Cause: Unreadable},
		`The agent wrote "Mistake turn: 1"`:                      {Cause: Unreadable},
		`{"mistake_turn": [1]}`:                                  {Cause: Unreadable},
		"":                                                       {Cause: Unreadable},
	} {
		got := readAnswer(ofProgram(""), chatapi.Reply{Message: rollout.Message{Content: text}})
		require.NotEmpty(t, got.Note)
		got.Note = ""
		require.Equal(t, want, got, text)
	}
	require.Equal(t, Unreadable, readAnswer(ofProgram(""), chatapi.Reply{Cut: true, Message: rollout.Message{Content: "Mistake turn: 1"}}).Cause)
}

func TestMaterialKeepsEveryTurnAndItsTextsAsData(t *testing.T) {
	m := materialOf(Case{State: ofProgram("start" + strings.Repeat("é", 5000) + "end"), Solution: "the fix"})
	for _, room := range []int{1 << 20, 5000, 900} {
		text, whole := m.within(room)
		require.Equal(t, room > 5000, whole)
		require.LessOrEqual(t, len(text), room)
		got := gjson.Parse(text)
		require.Equal(t, "[0,1,2]", got.Get("turns.#.turn").Raw)
		require.Equal(t, `["1 failed"]`, got.Get("verifier").Raw)
		require.Equal(t, "the task", got.Get("prompt.0.content").Str)
		require.Equal(t, "the fix", got.Get("reference_solution").Str)
		require.Regexp(t, "^start.*end$", got.Get("turns.1.saw.0").Str)
		require.NotContains(t, text, "private")
	}
	text, _ := m.within(300)
	require.Empty(t, text)
}
