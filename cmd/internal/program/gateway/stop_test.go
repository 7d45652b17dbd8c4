package gateway

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/policy"
	"focus/rollout"
)

// wideIDs lets the id "~" read "><", and the id "^" read ">\n".
func wideIDs(a *policy.Abilities) {
	decode := a.Decode
	a.Decode = func(ids []rollout.TokenID) (text string, ends []int) {
		for i := range ids {
			piece, _ := decode(ids[i : i+1])
			text += strings.NewReplacer("~", "><", "^", ">\n").Replace(piece)
			ends = append(ends, len(text))
		}
		return text, ends
	}
}

func TestTheRowGoesOnAfterAStopString(t *testing.T) {
	for _, c := range []struct {
		name, stop string
		keep       bool
		// The model samples trained and then more. The program gets sent, and gives returned back. The model then sees shown.
		trained, sent, returned, shown string
		newRow                         bool
	}{
		{name: "sent back as it is", stop: "</s>", trained: "a\n</s>", sent: "a\n", returned: "a\n", shown: "a\n</s>"},
		{name: "sent back trimmed", stop: "</s>", trained: " a\n</s>", sent: " a\n", returned: "a", shown: " a\n</s>"},
		{name: "appended", stop: "</s>", trained: "a\n</s>", sent: "a\n", returned: "a\n</s>", shown: "a\n</s>"},
		{name: "appended to an empty reply", stop: "</s>", trained: "</s>", returned: "</s>", shown: "</s>"},
		{name: "appended with a result", stop: "\nObservation:", trained: "a\n\nObservation:", sent: "a\n", returned: "a\nObservation: 4", shown: "a\n\nObservation: 4"},
		{name: "a string that ends with a blank", stop: "Seen: ", trained: "a Seen: ", sent: "a ", returned: "a Seen: 4", shown: "a Seen: 4"},
		{name: "a string of blanks", stop: "\n", trained: "a\n", sent: "a", returned: "a\nb", shown: "a\nb"},
		{name: "included in the reply", stop: "</s>", keep: true, trained: "a</s>", sent: "a</s>", returned: "a</s>b", shown: "a</s>b"},
		{name: "the last id has a line break too", stop: "</s>", trained: "a</s^", sent: "a", returned: "a</s>\nb", shown: "a</s^b"},
		{name: "the last id has more text", stop: "</s>", trained: "a</s~", sent: "a", returned: "a</s>", shown: "a</s~"},
		{name: "the program goes on with that text", stop: "</s>", trained: "a</s~", sent: "a", returned: "a</s><r>", shown: "a</s~r>"},
		{name: "it closes a call", stop: "</tool_call>", trained: call("{}"), sent: strings.TrimSuffix(call("{}"), "</tool_call>"), returned: call("{}"), shown: call("{}")},
		{name: "another text in its place", stop: "Observation:", trained: "a\nObservation:", sent: "a\n", returned: "a\n</code>", shown: "a\n</code>", newRow: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, setup{abilities: wideIDs})
			first := r.ask(c.trained+"more", with(with(body(hi), "stop", c.stop), "include_stop_str_in_output", c.keep))
			content, _ := first["content"].(string)
			require.Equal(t, c.sent, content)
			r.chat("b", hi, assistant(c.returned), hi)
			require.Contains(t, r.prompt(), "assistant\n"+c.shown+"<|im_end|>")
			f := r.end()
			want := []row{mainRow(2)}
			if c.newRow {
				want = []row{mainRow(1), mainRow(1)}
			}
			require.Equal(t, want, f.rows())
			requireWritable(t, buildRows(t, f.State))
			require.Equal(t, len(replyIDs(c.trained))-1+len(replyIDs("b")), f.Counts["tokens.trained"])
			require.Equal(t, len(replyIDs("more")), f.Counts["tokens.after_stop"])
		})
	}
}

func TestAPrefillThatOpensTheReasoningKeepsItsStopString(t *testing.T) {
	request := with(with(body(hi, assistant("<think>")), "continue_final_message", true), "stop", ";")
	reply := open(t).ask("a;</think>b;c", with(request, "include_stop_str_in_output", true))
	require.Equal(t, "a;</think>b;", reply["content"])
}

func TestIDsAfterAStopStringUseUpNoBudget(t *testing.T) {
	r := open(t, setup{MaxRolloutTokens: 10})
	first := r.ask("a;and much more", with(body(hi), "stop", ";"))
	require.Equal(t, "seven77", r.chat("seven77", hi, first, hi)["content"])
	require.Equal(t, rollout.StopAnswered, r.end().Reason())
}

func TestAReplyKeepsItsBlanks(t *testing.T) {
	const code = "    y = 2 * x\n    return y\n"
	r := open(t)
	require.Equal(t, code, r.chat("<think>\nhm\n</think>\n\n"+code, hi)["content"])
	require.Equal(t, " b\n", r.chat(" b\n", hi, assistant(strings.TrimSpace(code)), hi)["content"])
	f := r.end()
	require.Equal(t, []row{mainRow(2)}, f.rows())
	require.Equal(t, code, gjson.GetBytes(f.samples[0].Messages, "1.content").Str)
	require.Equal(t, "b", gjson.GetBytes(f.samples[0].Messages, "3.content").Str, "the column has no blanks that mean nothing")
}

func TestABranchGetsTheBlanksThatItsParentGot(t *testing.T) {
	run := func(ask askFunc) {
		first := ask(" a b\n", body(hi))
		moved := []obj{user("a summary"), first, hi}
		second := ask(" c \n", body(moved...))
		ask("d", body(append(moved, second, hi)...))
	}
	r := open(t)
	parent, record, first, err := r.play("0", steadyWorkspace{}, Past{}, run)
	require.NoError(t, err)
	branch, _, again, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 2), run)
	require.NoError(t, err)
	require.Contains(t, first[0], `" a b\n"`)
	require.Equal(t, first[:2], again[:2])
	require.Zero(t, branch.Counts["inexact"])
}

func TestTheTextBeforeAnOnlyCallKeepsItsBlanks(t *testing.T) {
	r := open(t)
	got := r.ask(" a "+call("{}")+call("{}"), with(body(hi), "parallel_tool_calls", false))
	require.Equal(t, " a ", got["content"])
	require.Equal(t, "a", gjson.GetBytes(r.end().samples[0].Messages, "1.content").Str)
}
