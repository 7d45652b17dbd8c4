package dataset

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestExcerptsOfARollout(t *testing.T) {
	user := func(text string) string { return `{"role": "user", "content": "` + text + `"},` }
	reply := func(text string) string { return `{"role": "assistant", "content": "` + text + `"},` }
	row := func(agent string, turns int, messages string) *Sample {
		return &Sample{Agent: agent, Messages: []byte("[" + strings.TrimSuffix(messages, ",") + "]"), Info: Info{Turns: make([]TurnInfo, turns)}}
	}
	chunk := &Sample{Info: Info{Turns: []TurnInfo{{Fold: &FoldInfo{}}}}}
	afterChunk := row("", 1, user("1+1")+reply("2")+user("2+2")+user("memory")+reply("4"))
	afterChunk.Row = 1
	const call = `{"role": "assistant", "tool_calls": [{"function": {"name": "submit", "arguments": {"answer": 4}}}]}`
	beside := func(calls string) string {
		return `{"role": "assistant", "content": "nurse", "tool_calls": [` + calls + `]}`
	}
	const submit = `{"function": {"name": "submit", "arguments": {"answer": "owl"}}}`
	answered := row("", 1, user("2+2")+reply("4"))
	later := func(messages string, change func(*Sample)) []*Sample {
		s := row("", 1, messages)
		s.Row = 1
		change(s)
		return []*Sample{answered, s}
	}
	for _, c := range []struct {
		name           string
		rows           []*Sample
		prompt, answer string
	}{
		{"few-shot examples", []*Sample{row("", 1, user("1+1")+reply("2")+user("2+2")+reply("4"))}, "2+2", "4"},
		{"later messages of the user", []*Sample{row("", 2, user("2+2")+reply("5")+user("No.")+reply("4"))}, "2+2", "4"},
		{"a tool call as the answer", []*Sample{row("", 1, user("2+2")+call)}, "2+2", "submit 4"},
		{"text beside a call", []*Sample{row("", 1, user("pet")+beside(submit))}, "pet", "submit owl"},
		{"a call of format 1", []*Sample{row("", 1, user("pet")+beside(`{"name": "submit", "arguments": {"answer": "owl"}}`))}, "pet", "submit owl"},
		{"two calls", []*Sample{row("", 1, user("pet")+beside(`{"function": {"name": "read", "arguments": {"id": 7}}},`+submit))}, "pet", "read 7; submit owl"},
		{"text beside a refused call", later(reply("nurse"), func(s *Sample) { s.Info.Turns[0].Action = "invalid" }), "2+2", ""},
		{"notes at the end", later(reply("notes"), func(s *Sample) { s.Info.Turns[0].Fold = &FoldInfo{} }), "2+2", "4"},
		{"an unused reply at the end", later(reply("5"), func(s *Sample) { s.Info.Invalid = string(rollout.UnusedSuperseded) }), "2+2", "4"},
		{"a last row without messages", later("", func(*Sample) {}), "2+2", ""},
		{"after a fold", []*Sample{row("", 1, user("2+2")+reply("5")), row("", 1, user("notes")+reply("4"))}, "2+2", "4"},
		{"a fold before the first reply", []*Sample{chunk, afterChunk}, "2+2", "4"},
		{"two messages of the user", []*Sample{row("", 1, user("Be brief.")+user("2+2")+reply("4"))}, "2+2", "4"},
		{"helpers before and after", []*Sample{
			row("title", 1, user("Name it.")+reply("Sum")), row("", 1, user("2+2")+reply("4")), row("judge", 1, user("Right?")+reply("Yes")),
		}, "2+2", "4"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var b indexer
			var tree TreeEntry
			for _, s := range c.rows {
				b.excerpts(&tree, s)
			}
			require.Equal(t, TreeEntry{Prompt: c.prompt, Answer: c.answer}, tree)
		})
	}
}

func TestAnExcerptKeepsBothEnds(t *testing.T) {
	got := excerpt("a" + strings.Repeat("é", 1000) + "z")
	require.True(t, utf8.ValidString(got))
	require.Regexp(t, "^aé{99} … é{99}z$", got)
}
