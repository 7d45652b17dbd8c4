package kinds

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
)

func TestAListOfRepliesFollowsTheRequestsOfABranch(t *testing.T) {
	s, err := parseScript([]byte(`[{name: read, arguments: {id: 12345678901234567}}, [a, b, {name: stop}], last]`))
	require.NoError(t, err)
	for _, c := range []struct {
		place, branch string
		earlier       int
		seed          uint64
		want          string
	}{
		{"0", "5", 2, 0, "<tool_call>\n" + `{"name":"read","arguments":{"id":12345678901234567}}` + "\n</tool_call>"},
		{"1", "3", 0, 1, "a"},
		{"1", "4", 0, 0, "b"},
		{"1", "2", 0, 0, "<tool_call>\n" + `{"name":"stop","arguments":{}}` + "\n</tool_call>"},
		{"1", "4/fold-0-0", 0, 0, "b"},
		{"9", "0", 0, 0, "last"},
		{"3fa1.0", "0", 1, 0, "a"},
		{"1", "search", 0, 1, "b"},
	} {
		got, ok := s.reply(scriptRequest{strings.Repeat(replyStart, c.earlier+1), c.seed, policy.Origin{Branch: c.branch, Place: c.place}})
		require.True(t, ok)
		require.Equal(t, c.want, got, "%+v", c)
	}
}

func TestAToolCallKeepsTheTextsOfItsArguments(t *testing.T) {
	s, err := parseScript([]byte(`[{name: read, arguments: {day: 2024-01-01, q: a<b}}]`))
	require.NoError(t, err)
	got, _ := s.reply(scriptRequest{})
	require.Contains(t, got, `{"day":"2024-01-01","q":"a<b"}`)
}

func TestANumberInAnEntryKeepsItsSpellingOrIsRefused(t *testing.T) {
	s, err := parseScript([]byte(`[{turns: [[1.50]]}]`))
	require.NoError(t, err)
	got, _ := s.reply(scriptRequest{})
	require.Equal(t, "1.50", got)
	_, err = scriptOf([]any{map[string]any{"turns": [][]any{{1.5}}}})
	require.ErrorContains(t, err, "its texts need quotes")
}

func TestABadListOfRepliesIsExplained(t *testing.T) {
	for text, want := range map[string]string{
		`[]`:                              "no entries",
		``:                                "no entries",
		`a: b`:                            "write a list of replies",
		`[a, 4]`:                          "reply 2: 4 is not text: put it in quotes",
		`[a, null]`:                       "reply 2: the value is missing",
		`[[]]`:                            "reply 1: the list for the branches is empty",
		`[[[a]]]`:                         "reply 1: the reply of one branch is a text or a tool call",
		`[{name: read, args: {}}]`:        "reply 1: a tool call has only",
		`[{name: read, arguments: [17]}]`: "reply 1: a tool call has only",
		`[a, {arguments: {}}]`:            "reply 2: a tool call has only",
		`[a, {turns: [[b]]}]`:             "reply 2: a tool call has only",
	} {
		_, err := parseScript([]byte(text))
		require.ErrorContains(t, err, want, text)
	}
}
