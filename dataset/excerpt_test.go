package dataset

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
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
	for _, c := range []struct {
		name           string
		rows           []*Sample
		prompt, answer string
	}{
		{"few-shot examples", []*Sample{row("", 1, user("1+1")+reply("2")+user("2+2")+reply("4"))}, "2+2", "4"},
		{"later messages of the user", []*Sample{row("", 2, user("2+2")+reply("5")+user("No.")+reply("4"))}, "2+2", "4"},
		{"a tool call as the answer", []*Sample{row("", 1, user("2+2")+call)}, "2+2", "submit 4"},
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
