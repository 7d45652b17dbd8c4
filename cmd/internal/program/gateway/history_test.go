package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/policy"
	"focus/rollout"
)

// historyCase is a program that ends by itself.
type historyCase struct {
	name  string
	setup setup
	play  func(*rig)
	rows  []row
	// counted names a count of the summary that must be above 0.
	counted string
}

func runHistories(t *testing.T, cases []historyCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, c.setup)
			c.play(r)
			f := r.end()
			require.Equal(t, c.rows, f.rows())
			requireWritable(t, buildRows(t, f.State))
			require.Equal(t, rollout.StopAnswered, f.Reason())
			if c.counted != "" {
				require.Positive(t, f.Counts[c.counted], f.Counts)
			}
		})
	}
}

var (
	hi       = user("hi")
	twoCalls = call(`{"n":1}`) + call(`{"n":2}`)
)

func TestHistoriesWithResults(t *testing.T) {
	runHistories(t, []historyCase{
		{name: "results swapped", rows: []row{mainRow(3)}, play: func(r *rig) {
			first := r.chat(twoCalls, hi)
			second := r.chat("b", hi, first, result(first, 1, "TWO"), result(first, 0, "ONE"))
			require.Regexp(r, "(?s)ONE.*TWO", r.prompt())
			r.chat("c", hi, first, result(first, 0, "ONE"), result(first, 1, "TWO"), second, hi)
		}},
		{name: "a result of an unknown call", rows: []row{mainRow(2)}, counted: "unknown_results", play: func(r *rig) {
			r.chat("b", hi, r.chat(twoCalls, hi), obj{"role": "tool", "tool_call_id": "x", "content": "STRAY"})
			require.Contains(r, r.prompt(), "STRAY")
		}},
		{name: "a call without a result", rows: []row{mainRow(2)}, play: func(r *rig) {
			r.chat("b", hi, r.chat(twoCalls, hi), hi, hi)
		}},
		{name: "an old result is shortened", rows: []row{mainRow(2), mainRow(1)}, counted: "turns.moved", play: func(r *rig) {
			first := r.chat(call("{}"), hi)
			second := r.chat(call("{}"), hi, first, result(first, 0, "A LONG RESULT"))
			r.chat("c", hi, first, result(first, 0, "cut"), second, result(second, 0, "ok"))
			require.NotContains(r, r.prompt(), "A LONG RESULT")
		}},
	})
}

func TestHistoriesWithSystemMessagesAndTools(t *testing.T) {
	refusesLateSystem := setup{templateRefuses: func(messages []rollout.Message) bool {
		return slices.ContainsFunc(messages[1:], func(m rollout.Message) bool { return m.Role == rollout.RoleSystem })
	}}
	runHistories(t, []historyCase{
		{name: "another date", rows: []row{mainRow(1), mainRow(1)}, counted: "turns.moved", play: func(r *rig) {
			r.chat("b", system("day 2"), hi, r.chat("a", system("day 1"), hi), hi)
			require.Contains(r, r.prompt(), "day 2")
		}},
		{name: "another date that is declared", setup: setup{Rules: Rules{Volatile: []string{`day \d`}}}, rows: []row{mainRow(2)}, play: func(r *rig) {
			r.chat("b", system("day 2"), hi, r.chat("a", system("day 1"), hi), user("day 3"))
			require.Regexp(r, "(?s)day 1.*day 3", r.prompt())
		}},
		{name: "a change beside a declared date", setup: setup{Rules: Rules{Volatile: []string{`day \d`}}}, rows: []row{mainRow(1), mainRow(1)}, play: func(r *rig) {
			r.chat("b", system("day 2, night"), hi, r.chat("a", system("day 1"), hi), hi)
		}},
		{name: "a question with other outer blanks", rows: []row{mainRow(1), mainRow(1)}, play: func(r *rig) {
			r.chat("b", user(" hi"), r.chat("a", hi), hi)
		}},
		{name: "the same text under another role", rows: []row{mainRow(1), mainRow(1)}, play: func(r *rig) {
			r.chat("b", user("note"), hi, r.chat("a", system("note"), hi), hi)
		}},
		{name: "the billing line of Claude Code", rows: []row{mainRow(2)}, play: func(r *rig) {
			for i, messages := range [][]obj{{hi}, {hi, assistant(""), hi}} {
				blocks := []obj{{"type": "text", "text": fmt.Sprint("x-anthropic-billing-header: v=", i)}, {"type": "text", "text": "be kind"}}
				status, answer := post(r.Context(), r.session, "/v1/messages", obj{"system": blocks, "messages": messages})
				require.Equal(r, http.StatusOK, status, answer)
			}
		}},
		{name: "a late system message as a list and as a text", rows: []row{mainRow(2)}, play: func(r *rig) {
			first := r.chat("a", hi, system([]obj{{"type": "text", "text": "note"}}))
			r.chat("b", hi, system("note"), first, hi)
			require.Contains(r, r.prompt(), "system\nnote")
		}},
		{name: "a late system message that the template refuses", setup: refusesLateSystem, rows: []row{mainRow(2)}, play: func(r *rig) {
			first := r.chat(twoCalls, hi, system("note"))
			r.chat("b", hi, system("note"), first, result(first, 0, "1"), result(first, 1, "2"), system("more"))
			require.Contains(r, r.prompt(), "user\nmore")
		}},
		{name: "ids of calls name their replies under such a template", setup: refusesLateSystem, rows: []row{mainRow(3), subagentRow("1", 1)}, play: func(r *rig) {
			first := r.chat("<think>OLDER</think>"+call("{}"), hi)
			r.chat("<think>NEWER</think>"+call("{}"), hi)
			history := []obj{hi, with(first, "reasoning_content", nil), result(first, 0, "ok")}
			second := r.chat(call("{}"), history...)
			r.chat("c", append(history, second, result(second, 0, "ok"))...)
			require.Contains(r, r.prompt(), "OLDER")
		}},
		{name: "tools in another order", rows: []row{mainRow(1), mainRow(1)}, play: func(r *rig) {
			r.ask("b", with(body(hi, r.chat("a", hi), hi), "tools", []obj{tool("g"), tool("f")}))
		}},
		{name: "a tool with another description", rows: []row{mainRow(1), mainRow(1)}, play: func(r *rig) {
			described := obj{"function": obj{"name": "g", "description": "NEW", "parameters": obj{"type": "object"}}}
			r.ask("b", with(body(hi, r.chat("a", hi), hi), "tools", []obj{tool("f"), described}))
			require.Contains(r, r.prompt(), "NEW")
		}},
		{name: "a schema with other blanks", rows: []row{mainRow(2)}, play: func(r *rig) {
			const tools = `"tools": [{"function": {"name": "f", "parameters": { "type" : "object" }}}]`
			r.ask("a", with(body(hi), "tools", []obj{tool("f")}))
			const messages = `"messages": [{"role": "user", "content": "hi"}, {"role": "assistant", "content": "a"}, {"role": "user", "content": "on"}]`
			post(r.Context(), r.session, chatPath, []byte("{"+tools+","+messages+"}"))
		}},
	})
}

func TestHistoriesWithReplies(t *testing.T) {
	const thought = "I will look at the files."
	runHistories(t, []historyCase{
		{name: "reasoning dropped in the middle", rows: []row{mainRow(5)}, play: func(r *rig) {
			history := []obj{hi}
			for i := range 5 {
				reply := r.chat("<think>a</think>b", history...)
				if i == 2 {
					delete(reply, "reasoning_content")
				}
				history = append(history, reply, hi)
			}
			require.Equal(r, 4, strings.Count(r.prompt(), "<think>"))
		}},
		{name: "a reply that is left out", rows: []row{mainRow(1), mainRow(1)}, play: func(r *rig) {
			r.chat("NO CALL", hi)
			r.chat("b", hi, user("use a tool"))
			require.NotContains(r, r.prompt(), "NO CALL")
		}},
		{name: "a longer request of another agent leaves nothing out", rows: []row{mainRow(1), subagentRow("sub", 1)}, play: func(r *rig) {
			r.ask("a", body(hi), named("sub")...)
			r.chat("b", hi, user("more"))
		}},
		{name: "a reply that was never sampled", rows: []row{mainRow(2)}, counted: "turns.given", play: func(r *rig) {
			r.chat("b", hi, assistant("shot"), hi, r.chat("a", hi, assistant("shot"), hi), hi)
		}},
		{name: "a moved reply with more text is of the same agent", rows: []row{mainRow(1), mainRow(1)}, counted: "turns.moved", play: func(r *rig) {
			r.chat("12345678", hi)
			r.chat("b", user("other"), assistant("12345678 and more"), hi)
		}},
		{name: "a short reply at the start of a given one is chance", rows: []row{mainRow(1), subagentRow("1", 1)}, counted: "turns.given", play: func(r *rig) {
			r.chat("1234567", hi)
			r.chat("b", user("other"), assistant("1234567 and more"), hi)
		}},
		{name: "a moved reply that was edited is known by the id of its call", rows: []row{mainRow(1), mainRow(1)}, counted: "turns.changed", play: func(r *rig) {
			first := r.chat("OLD"+call("{}"), hi)
			r.chat("b", user("other"), with(first, "content", "NEW"), result(first, 0, "ok"))
			require.NotContains(r, r.prompt(), "OLD")
		}},
		{name: "an edited reply stays in the history", rows: []row{mainRow(1), mainRow(2)}, play: func(r *rig) {
			r.chat("a", hi)
			second := r.chat("b", hi, assistant("edited"), hi)
			r.chat("c", hi, assistant("edited"), hi, second, hi)
		}},
		{name: "a history that is one text does not fit", rows: []row{mainRow(1), subagentRow("1", 1)}, counted: "turns.changed", play: func(r *rig) {
			r.chat(thought, system("s"), hi)
			r.chat("b", system("s"), user("hi\nThought: "+thought+"\nObservation: ok"))
		}},
		{name: "an undo", rows: []row{mainRow(1), mainRow(2)}, play: func(r *rig) {
			first := r.chat("a", hi)
			r.chat("b", hi, first, user("left"))
			r.chat("c", hi, first, user("right"))
		}},
		{name: "the whole task again", rows: []row{mainRow(2), subagentRow("1", 2)}, play: func(r *rig) {
			r.chat("b", hi, r.chat("a", hi), hi)
			r.chat("d", hi, r.chat("c", hi), hi)
		}},
		{name: "a reply that is cut", setup: setup{Config: agent.Config{MaxTokens: len(replyIDs(call("{}"))) + 2}}, rows: []row{mainRow(2)}, play: func(r *rig) {
			first := r.chat(call("{}")+"more text", hi)
			require.Empty(r, first["tool_calls"])
			r.chat("b", hi, first, hi)
			require.Contains(r, r.prompt(), "</tool_call>mor<|im_end|>")
		}},
		{name: "a stop text", rows: []row{mainRow(2)}, counted: "tokens.after_stop", play: func(r *rig) {
			first := r.ask("<think></code></think>é = 1\n</code> and on", with(body(hi), "stop", []string{"</code>"}))
			require.Equal(r, "é = 1\n", first["content"])
			r.chat("b", hi, assistant("é = 1</code>"), hi)
			require.Contains(r, r.prompt(), "</think>é = 1\n</code><|im_end|>")
		}},
		{name: "a stop text at once", rows: []row{mainRow(2)}, play: func(r *rig) {
			r.chat("b", hi, r.ask("</code>", with(body(hi), "stop", "</code>")), hi)
		}},
		{name: "an image that the job allows", setup: setup{Rules: Rules{IgnoreFields: []string{"image"}}}, rows: []row{mainRow(1)}, counted: "ignored.image", play: func(r *rig) {
			r.chat("a", user([]obj{{"type": "image_url", "image_url": obj{"url": "data:,"}}}))
			require.Contains(r, r.prompt(), "[image omitted]")
		}},
		{name: "new weights", rows: []row{mainRow(2)}, play: func(r *rig) {
			first := r.chat("a", hi)
			r.policy.SetVersion("new")
			r.chat("b", hi, first, hi)
		}},
		{name: "a policy that cannot continue ids", setup: setup{abilities: func(a *policy.Abilities) { a.Continue = nil }}, rows: []row{mainRow(2)}, play: func(r *rig) {
			r.chat("b", hi, r.chat("a", hi), hi)
		}},
	})
}

func TestQuestionsThatOnlyBeginAlikeAreNoRewrittenHistory(t *testing.T) {
	const reply = "A reply of some length."
	for _, c := range []struct {
		name, reply string
		second      []obj
	}{
		{"the reply is not in it", reply, []obj{system("s"), user("hi, and more")}},
		{"the first question is not in it", reply, []obj{system("s"), user("Grade: " + reply)}},
		{"it has another system prompt", reply, []obj{system("other"), user("hi " + reply)}},
		{"the reply is short", "ok", []obj{system("s"), user("hi, is it ok")}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			r.chat(c.reply, system("s"), hi)
			r.chat("b", c.second...)
			require.Equal(t, 2, r.end().Counts["turns.first"])
		})
	}
}

func TestPreviousResponseID(t *testing.T) {
	r := open(t)
	previous := ""
	for _, input := range []string{"one", "two", "three"} {
		r.willSay("after " + input)
		status, answer := post(t.Context(), r.session, "/v1/responses", obj{"input": input, "previous_response_id": previous})
		require.Equal(t, http.StatusOK, status, answer)
		previous = gjson.Get(answer, "id").Str
	}
	assert.Regexp(t, "(?s)one.*after one.*two.*after two.*three", r.prompt())
	status, _ := post(t.Context(), r.session, "/v1/responses", obj{"input": "on", "previous_response_id": "resp_1"})
	assert.Equal(t, http.StatusBadRequest, status)
	assert.Equal(t, 1, r.endRefused().Counts["rows"])
}
