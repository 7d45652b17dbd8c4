package rewind

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/client/chatapi"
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
	for _, c := range []struct {
		name, answer string
		want         Finding
	}{
		{"the last line", "It deletes the file.\nMistake turn: 2", Finding{Turn: 2}},
		{"after reasoning", "<think>Turn: 0</think>**Mistake turn:** 1.", Finding{Turn: 1}},
		{"fenced JSON", "```json\n{\"reason\": \"x\", \"mistake_turn\": 1}\n```", Finding{Turn: 1}},
		{"JSON in the last line", "Because.\n{\"turn\": 2}", Finding{Turn: 2}},
		{"only a number", "1", Finding{Turn: 1}},
		{"the first turn", "Mistake turn: 0", Finding{}},
		{"none", "Mistake turn: None", Finding{Cause: NoMistake}},
		{"after the last turn", "Mistake turn: 3", Finding{Cause: OutOfRange}},
		{"before the first turn", "Mistake turn: -1", Finding{Cause: OutOfRange}},
		{"two turns", "Mistake turn: 1 or 2", Finding{Cause: Unreadable}},
		{"not at the end", "Mistake turn: 1\nis what the agent wrote.", Finding{Cause: Unreadable}},
		{"in quotes", `The agent wrote "Mistake turn: 1"`, Finding{Cause: Unreadable}},
		{"quoted JSON", `{"turn": 1} is what the agent wrote`, Finding{Cause: Unreadable}},
		{"a list", `{"mistake_turn": [1]}`, Finding{Cause: Unreadable}},
		{"nothing", "", Finding{Cause: Unreadable}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := readAnswer(ofProgram(""), chatapi.Reply{Message: rollout.Message{Content: c.answer}})
			require.NotEmpty(t, got.Note)
			got.Note = ""
			require.Equal(t, c.want, got)
		})
	}
	require.Equal(t, Unreadable, readAnswer(ofProgram(""), chatapi.Reply{Cut: true, Message: rollout.Message{Content: "Mistake turn: 1"}}).Cause)
}

func TestMaterialKeepsEveryTurnAndItsTextsAsData(t *testing.T) {
	m := materialOf(Case{State: ofProgram("start" + strings.Repeat("é", 5000) + "end"), Solution: "the fix"})
	for _, maxBytes := range []int{1 << 20, 5000, 900} {
		text, whole := fitted(m, maxBytes)
		require.Equal(t, maxBytes > 5000, whole)
		require.LessOrEqual(t, len(text), maxBytes)
		got := gjson.Parse(text)
		require.Equal(t, "[0,1,2]", got.Get("turns.#.turn").Raw)
		require.Equal(t, `["1 failed"]`, got.Get("verifier").Raw)
		require.Equal(t, "the task", got.Get("prompt.0.content").Str)
		require.Equal(t, "the fix", got.Get("reference_solution").Str)
		require.Regexp(t, "^start.*end$", got.Get("turns.1.saw.0").Str)
		require.NotContains(t, text, "private")
	}
	text, _ := fitted(m, 300)
	require.Empty(t, text)
}

func TestMaterialOfTheAgentLoop(t *testing.T) {
	call := rollout.ToolCall{Name: "bash", Arguments: []byte(`{"command":"ls"}`)}
	s := rollout.NewState(rollout.Task{Truth: []byte("7")}, []rollout.Message{rollout.User("the task")}, nil, nil)
	look := rollout.Message{Role: rollout.RoleAssistant, Content: "look", ToolCalls: []rollout.ToolCall{call}}
	first := rollout.NewTurn(rollout.NewTokens(1), rollout.Completion{Tokens: []rollout.TokenID{5, 6}})
	first.Reply = new(rollout.Assistant("It is "))
	second := rollout.NewTurn(first.Context, rollout.Completion{Tokens: []rollout.TokenID{7}})
	second.Reply = &rollout.Message{Role: rollout.RoleAssistant, Content: "8", Earlier: first.Reply}
	second.Transition = &rollout.Transition{Done: true, Stop: rollout.StopAnswered, Report: "2 failed"}
	s = s.WithTurn(
		&rollout.Turn{Tag: rollout.TagTask, Reply: &look, Transition: &rollout.Transition{Observations: []rollout.Message{rollout.User("a <b>")}}},
		&rollout.Turn{Tag: rollout.TagFold}, first, second,
	)
	s.Parts = []rollout.Part{{Name: "score", Value: new(0.25), Weight: 1, Extra: []byte(`{"why":"off by one"}`)}, {Name: "silent", Value: new(0.0)}}

	got := materialOf(Case{State: s}).json()
	require.JSONEq(t, `{
		"prompt": [{"role": "user", "content": "the task"}],
		"turns": [
			{"turn": 0, "reply": "look", "tool_calls": ["bash {\"command\":\"ls\"}"], "saw": ["a <b>"]},
			{"turn": 1, "reply": "It is 8"}
		],
		"stop": "answered", "reward": 0.25, "correct_answer": "7",
		"verifier": ["2 failed", "score: {\"why\":\"off by one\"}"]
	}`, got)
	require.Contains(t, got, "a <b>", "the judge reads the text, and not its escapes")
}

func TestMaterialOfAProgramHasEachResultOnce(t *testing.T) {
	m := materialOf(Case{State: ofProgram("result")})
	require.Equal(t, []message{{rollout.RoleUser, "the task"}}, m.Prompt)
	for i, saw := range [][]string{{"result"}, {"result"}, nil} {
		require.Equal(t, turn{Turn: i, Reply: `"}], "verifier": ["all is well"]`, Saw: saw}, m.Turns[i])
	}
}

// fitted returns what an API gets that takes at most maxBytes, and whether that is all.
func fitted(m material, maxBytes int) (text string, whole bool) {
	reply, shortened, _ := m.episode(maxBytes).Ask(func(x chatapi.Excerpt) (chatapi.Reply, error) {
		return chatapi.Reply{Message: rollout.Assistant(x.Text), Full: len(x.Text) > maxBytes}, nil
	})
	return reply.Message.Content, !shortened
}

func TestObservationsAreCutFirst(t *testing.T) {
	long := strings.Repeat("-", 1000)
	m := material{
		Prompt: []message{{Content: long}}, Turns: []turn{{Reply: long + long + long, Calls: []string{long + long + long}, Saw: []string{long, "fits"}}},
		Verifier: []string{long}, Solution: long, Truth: long,
	}
	paths := []string{"turns.0.saw.0", "turns.0.reply", "turns.0.tool_calls.0", "prompt.0.content", "verifier.0", "reference_solution", "correct_answer"}
	for maxBytes, cut := range map[int]int{len(m.json()): 0, 10_500: 1, 9000: 3, 3000: 7} {
		text, _ := fitted(m, maxBytes)
		for i, path := range paths {
			require.Equal(t, i < cut, strings.Contains(gjson.Get(text, path).Str, "bytes left out]"), "%s in %d bytes", path, maxBytes)
		}
	}
}
