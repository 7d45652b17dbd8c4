package kinds

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/policy"
)

func parseScript(text []byte) (script, error) {
	s, _, err := readScript("replies.yaml", text)
	return s, err
}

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
		`- Answer: 4`:                     `reply 1: YAML reads a text with ": " as a mapping: put it in quotes`,
		"- a\n- Final answer: four":       `reply 2: YAML reads a text with ": "`,
		`[[a, Answer: 4]]`:                `reply 1: YAML reads a text with ": "`,
		`- 1: open the door`:              `reply 1: YAML reads a text with ": "`,
		`- "Answer:": `:                   `reply 1: YAML reads a text with ": "`,
		`[{turns: [[Answer: 4]]}]`:        "entry 1: turns has a value of the wrong kind",
		`[{prompt: a, turn: [[b]]}]`:      `entry 1: unknown key "turn"`,
		"- a\n---\n- b":                   "more than one YAML document",
		"- a\n\t- b":                      "line 2 is indented with a tab",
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

func TestAFileOfRepliesMayBeJSON(t *testing.T) {
	for _, text := range []string{`["a\/b \ud83d\ude42"]`, "\ufeff[\n\t" + `{"turns": [["a\/b \ud83d\ude42"]]}]`} {
		s, err := parseScript([]byte(text))
		require.NoError(t, err)
		got, _ := s.reply(scriptRequest{})
		require.Equal(t, "a/b 🙂", got)
	}
}

func TestWhatYAMLChangesInAReplyIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		`- {name: find, arguments: {zip: 01234}}`:                           "line 1: YAML reads 01234 as the number 668",
		`- {name: call, arguments: {to: +4930123}}`:                         "YAML reads +4930123 as the number 4930123",
		`- {name: find, arguments: {ids: [12_34]}}`:                         "YAML reads 12_34 as the number 1234",
		`- {name: find, arguments: {id: 123456789012345678901234}}`:         "as the number 1.2345678901234569e+23",
		"- a\n- The total is 42 #### 42":                                    "line 2: the text ends before the #",
		"- Answer #### 42":                                                  "the text ends before the #",
		"- Paris # the right one":                                           "",
		"- x = 1 # add one":                                                 "the text ends before the #",
		"- turns:\n  - - So #### 42":                                        "the text ends before the #",
		"- The total is 42\n  #### 42\n- b":                                 `the line "#### 42"`,
		"- The total is 42\n#### 42\n":                                      `the line "#### 42"`,
		"# two replies\n- 'So #### 42' # right\n- |\n  So\n  #### 41":       "",
		`- {name: find, arguments: {zip: "01234", n: 0, x: 0.50, y: -1e3}}`: "",
		"- a\n---\n":                                    "",
		"- name: find # first\n  arguments: {}":         "",
		"- name: find\n  arguments:\n    name: Room #4": "the text ends before the #",
		`- {turns: [[007]]}`:                            "",
	} {
		file := filepath.Join(t.TempDir(), "replies.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		p, err := openScripted(scriptedConfig{config.FileOrList{Path: file}})
		require.NoError(t, err, text)
		named := slices.DeleteFunc(p.Abilities().Notices, func(w notice.Warning) bool { return w.Code == notice.NotTrainable })
		if want == "" {
			assert.Empty(t, named, text)
		} else if assert.Len(t, named, 1, text) {
			assert.Contains(t, named[0].Text, want)
		}
	}
}
