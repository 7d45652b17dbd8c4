package summary_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/context/internal/summary"
	"focus/rollout"
)

// viewed makes a conversation from letters, one per entry. Each entry has 2 tokens. The
// letters: u user, a assistant, c assistant with a call, r the call's result, x result
// without a call, s summary at the head, - entry without messages.
func viewed(letters string) summary.View {
	v := summary.View{Head: strings.HasPrefix(letters, "s")}
	call := rollout.ToolCall{Arguments: json.RawMessage("{}"), Name: "seven"}
	for i, letter := range strings.Fields(letters) {
		var entry []rollout.Message
		switch letter {
		case "u", "s":
			entry = append(entry, rollout.User("1234567"))
		case "a":
			entry = append(entry, rollout.Assistant("1234567"))
		case "c":
			call.ID = fmt.Sprint("call", i)
			entry = append(entry, rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}})
		case "r":
			entry = append(entry, rollout.ToolResult(call, "1234567"))
		case "x":
			entry = append(entry, rollout.ToolResult(rollout.ToolCall{ID: "other"}, "1234567"))
		}
		v.Entries = append(v.Entries, entry)
	}
	return v
}

func TestSelectCut(t *testing.T) {
	for _, tc := range []struct {
		name    string
		entries string
		keep    int
		cut     int // -1 for none
	}{
		{"nothing was said", "", 0, -1},
		{"keeps at least this many tokens", "u a u a", 2, 3},
		{"one token more keeps one entry more", "u a u a", 3, 2},
		{"keeps one entry for 0 tokens", "u a", 0, 1},
		{"all of it is recent", "u a u a", 9, -1},
		{"nothing is left to summarise", "u a u a", 8, -1},
		{"no cut before a result: takes the next place", "u c r a", 4, 3},
		{"no place after it: takes the last place before", "u c r", 2, 1},
		{"no place after it and nothing before", "c r", 2, -1},
		{"a user between a call and its result", "u c u r a", 6, 4},
		{"a user after a call and its result", "u c r u a", 4, 3},
		{"ignores a result after the next reply", "u c u a r", 6, 2},
		{"ignores a result of another call", "u c u x a", 6, 2},
		{"no place at all", "x x x", 2, -1},
		{"the summary at the head is never cut off alone", "s u a u a", 8, -1},
		{"the summary at the head does not count as kept", "s u a u a", 10, -1},
		{"the summary at the head is summarised again", "s u a u a", 4, 3},
		{"entries without messages need no summary", "- - a", 2, -1},
		{"no cut before an entry without messages", "u - a", 3, -1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			cut, ok := summary.SelectCut(viewed(tc.entries), tc.keep, summary.EstimateTokens)
			if !ok {
				cut = -1
			}
			require.Equal(t, tc.cut, cut, "%q, %d tokens kept", tc.entries, tc.keep)
		})
	}
}

func TestOrderToolResults(t *testing.T) {
	calls := func(ids ...string) rollout.Message {
		m := rollout.Assistant("")
		for _, id := range ids {
			m.ToolCalls = append(m.ToolCalls, rollout.ToolCall{ID: id, Name: "f"})
		}
		return m
	}
	result := func(id string) rollout.Message {
		return rollout.ToolResult(rollout.ToolCall{ID: id, Name: "f"}, "of "+id)
	}
	missing := func(id string) rollout.Message {
		return rollout.ToolResult(rollout.ToolCall{ID: id, Name: "f"}, summary.MissingResult)
	}
	u, a := rollout.User("u"), rollout.Assistant("a")
	for _, tc := range []struct {
		name      string
		got, want []rollout.Message
	}{
		{"in call order", []rollout.Message{calls("1", "2"), result("2"), result("1")}, []rollout.Message{calls("1", "2"), result("1"), result("2")}},
		{"results move right after the reply", []rollout.Message{calls("1"), u, result("1")}, []rollout.Message{calls("1"), result("1"), u}},
		{"missing result", []rollout.Message{calls("1", "2"), result("2")}, []rollout.Message{calls("1", "2"), missing("1"), result("2")}},
		{"too late", []rollout.Message{calls("1"), a, result("1")}, []rollout.Message{calls("1"), missing("1"), a}},
		{"result without a call", []rollout.Message{u, result("9"), a}, []rollout.Message{u, a}},
	} {
		require.Equal(t, tc.want, summary.OrderToolResults(tc.got), tc.name)
	}
	v := summary.View{Entries: [][]rollout.Message{{calls("1"), u}, {result("1")}, {a}}}
	require.Equal(t, []rollout.Message{calls("1"), result("1"), u}, summary.Summarized(v, 2), "of the entries before the cut")
}

func TestEstimateTokens(t *testing.T) {
	call := rollout.ToolCall{Name: "look", Arguments: json.RawMessage(`{ "a" : 1 }`)}
	for _, tc := range []struct {
		name string
		m    rollout.Message
		want int
	}{
		{"nothing", rollout.User(""), 0},
		{"rounded up", rollout.User("a"), 1},
		{"3.5 characters each", rollout.User("1234567"), 2},
		{"rounds up", rollout.User("12345678"), 3},
		{"characters, not bytes", rollout.User("漢字漢字漢字漢"), 2},
		{"reasoning counts", rollout.Message{Role: rollout.RoleAssistant, Content: "1234", Reasoning: "567"}, 2},
		{"a call counts with its arguments, without blanks", rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}, 4},
		{"reasoning and calls count only for an assistant", rollout.Message{Role: rollout.RoleUser, Reasoning: "1234567", ToolCalls: []rollout.ToolCall{call}}, 0},
	} {
		require.Equal(t, tc.want, summary.EstimateTokens(tc.m), tc.name)
	}
}

// conversation draws a sequence of user messages, replies and calls with their results.
func conversation(rt *rapid.T) summary.View {
	var v summary.View
	n := 0
	for range rapid.IntRange(1, 12).Draw(rt, "turns") {
		if rapid.Bool().Draw(rt, "asked") {
			v.Entries = append(v.Entries, []rollout.Message{rollout.User(rapid.StringN(0, 40, -1).Draw(rt, "words"))})
		}
		m := rollout.Assistant("a reply")
		var results [][]rollout.Message
		for range rapid.IntRange(0, 3).Draw(rt, "calls") {
			n++
			c := rollout.ToolCall{ID: fmt.Sprint(n), Name: "f", Arguments: json.RawMessage("{}")}
			m.ToolCalls = append(m.ToolCalls, c)
			results = append(results, []rollout.Message{rollout.ToolResult(c, rapid.StringN(0, 60, -1).Draw(rt, "result"))})
		}
		v.Entries = append(append(v.Entries, []rollout.Message{m}), results...)
	}
	return v
}

// No cut separates a call from its result.
func TestCutsSplitNoCall(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		v := conversation(rt)
		cut, ok := summary.SelectCut(v, rapid.IntRange(0, 200).Draw(rt, "keep"), summary.EstimateTokens)
		if !ok {
			return
		}
		called := map[string]bool{}
		for _, entry := range v.Entries[cut:] {
			for _, c := range entry[0].ToolCalls {
				called[c.ID] = true
			}
			if entry[0].Role == rollout.RoleTool {
				require.True(rt, called[entry[0].ToolCallID], "the result of a call that was cut off is kept")
			}
		}
	})
}

// Right after a compaction there is nothing to cut. So the next one can start only after
// new messages.
func TestNothingToCutAfterACompaction(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		v := conversation(rt)
		keep := rapid.IntRange(0, 200).Draw(rt, "keep")
		cut, ok := summary.SelectCut(v, keep, summary.EstimateTokens)
		if !ok {
			return
		}
		notes := rollout.User(rapid.StringN(0, 400, -1).Draw(rt, "summary"))
		after := summary.View{Head: true, Entries: append([][]rollout.Message{{notes}}, v.Entries[cut:]...)}
		again, ok := summary.SelectCut(after, keep, summary.EstimateTokens)
		require.False(rt, ok, "cut at %d, then at %d", cut, again)
	})
}
