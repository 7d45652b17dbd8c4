package summary_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/context/internal/summary"
	"focus/rollout"
)

func TestSerializeConversation(t *testing.T) {
	calling := func(text string, calls ...rollout.ToolCall) rollout.Message {
		return rollout.Message{Role: rollout.RoleAssistant, Content: text, ToolCalls: calls}
	}
	c := func(name, args string) rollout.ToolCall {
		return rollout.ToolCall{Name: name, Arguments: json.RawMessage(args)}
	}
	long := strings.Repeat("é", summary.ToolResultMaxChars)
	for _, tc := range []struct {
		name string
		m    rollout.Message
		want string
	}{
		{"user", rollout.User("hello"), "[User]: hello"},
		{"assistant", rollout.Assistant("hi"), "[Assistant]: hi"},
		{"result", rollout.ToolResult(c("f", "{}"), "three"), "[Tool result]: three"},
		{"system messages are left out", rollout.System("obey"), ""},
		{"reasoning is left out", rollout.Message{Role: rollout.RoleAssistant, Reasoning: "hm", Content: "hi"}, "[Assistant]: hi"},
		{"empty messages are left out", rollout.User(""), ""},
		{"a call", calling("", c("look", `{"page": "a"}`)), `[Assistant tool calls]: look(page="a")`},
		{"text and calls", calling("let me see", c("f", "{}"), c("g", `{"b": 1, "a": [1, {"x": null}]}`)),
			"[Assistant]: let me see\n\n[Assistant tool calls]: f(); g(b=1, a=[1,{\"x\":null}])"},
		{"text in a call is escaped", calling("", c("f", `{"t": "é\n\""}`)), `[Assistant tool calls]: f(t="\u00e9\n\"")`},
		{"arguments that are not an object", calling("", c("f", `[1]`)), "[Assistant tool calls]: f()"},
		{"a result of 2,000 characters", rollout.ToolResult(c("f", ""), long), "[Tool result]: " + long},
		{"a result of 2,003 characters", rollout.ToolResult(c("f", ""), long+"abc"), "[Tool result]: " + long + "\n\n[... and 3 characters more]"},
		{"notes as a result", rollout.Message{Role: rollout.RoleTool, Content: long + "abc", Summary: true}, "[Tool result]: " + long + "abc"},
		{"only results are cut", rollout.User(long + "abc"), "[User]: " + long + "abc"},
	} {
		require.Equal(t, tc.want, summary.Join(summary.Record([]rollout.Message{tc.m})), tc.name)
	}
	require.Equal(t, "[User]: a\n\n[Assistant]: b", summary.Join(summary.Record([]rollout.Message{rollout.User("a"), rollout.Assistant("b")})))
}

func TestSummaryPrompt(t *testing.T) {
	record := summary.Join(summary.Record([]rollout.Message{rollout.User("hello")}))
	plain := summary.Prompt(record, "")
	require.True(t, strings.HasPrefix(plain, "<conversation>\n[User]: hello\n</conversation>\n\n"))
	require.True(t, strings.HasSuffix(plain, summary.Form))
	require.Equal(t, plain+"\n\nLook at this besides: figures", summary.Prompt(record, "figures"))
	require.NotEmpty(t, summary.System)
	require.True(t, strings.HasSuffix(summary.Prefix, "<summary>\n"))
	require.Equal(t, "\n</summary>", summary.Suffix)
}

func TestTranscriptAddsNothingToACallWithoutArguments(t *testing.T) {
	m := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{{Name: "look"}}}
	require.Equal(t, []string{"[assistant]\ncalls look "}, summary.Transcript([]rollout.Message{m}))
}
