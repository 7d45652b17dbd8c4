package gateway

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/batch/foldcheck"
	"focus/policy/scripted"
	"focus/rollout"
)

const summary = "The user said hi, and f ran."

// startWork plays the first turn of a conversation, and returns its history with the result of its call.
func (r *rig) startWork() []obj {
	reply := r.chat(call("{}"), system("s"), user("hi"))
	return []obj{system("s"), user("hi"), reply, result(reply, 0, "ok")}
}

// sumUp plays a first turn, and then a request for a summary to which the policy says a text.
func (r *rig) sumUp(text string, header ...string) []obj {
	history := r.startWork()
	r.ask(text, body(append(slices.Clone(history), user("sum up"))...), header...)
	return history
}

func TestWhichTurnsAreFolds(t *testing.T) {
	compacted := []row{mainRow(1), foldRow, mainRow(1)}
	// Without a fold, the second conversation is another agent. It is the main one, because it was asked last.
	notCompacted := []row{mainRow(1), subagentRow("1", 2)}
	for _, c := range []struct {
		name string
		play func(*rig)
		rows []row
	}{
		{"the summary opens the next conversation", func(r *rig) {
			r.sumUp(summary)
			r.chat("b", user("So far: "+summary))
		}, compacted},
		{"the request has no tools, and the newest turn is kept with its ids", func(r *rig) {
			reply := r.chat(call(`{ "odd" : 1 }`), user("hi"))
			r.ask(summary, bodyWithoutTools(user("hi"), reply, result(reply, 0, "ok"), user("sum up")))
			r.chat("b", user("So far: "+summary), reply, result(reply, 0, "ok"))
			require.Contains(r, r.prompt(), `{ "odd" : 1 }`)
		}, compacted},
		{"the program keeps only what is between the tags", func(r *rig) {
			r.sumUp("A long analysis that is longer than the summary.\n<summary>" + summary + "</summary>\nAnd a remark that is longer than the summary too.")
			r.chat("b", user(summary))
		}, compacted},
		{"the program keeps half of the summary, and indents it", func(r *rig) {
			r.sumUp("line one\nline two")
			r.chat("b", user("So far:\n  line one."))
		}, compacted},
		{"the program keeps less than half of the reply", func(r *rig) {
			r.sumUp("line one\nline three")
			r.chat("b", user("line one"))
		}, notCompacted},
		{"a short reply comes again by chance", func(r *rig) {
			r.sumUp("all ok.")
			r.chat("b", user("Say: all ok."))
		}, notCompacted},
		{"the program rewrites a summary that it has declared", func(r *rig) {
			r.sumUp(summary, compaction...)
			r.chat("b", user("other words"))
		}, compacted},
		{"the program rewrites a summary, and keeps the newest turn", func(r *rig) {
			history := r.sumUp(summary)
			r.chat("b", user("other words"), history[2], history[3])
		}, compacted},
		{"an unrelated conversation follows", func(r *rig) {
			r.sumUp(summary)
			r.chat("b", user("other words"))
		}, notCompacted},
		{"a subagent asks between the summary and the next conversation", func(r *rig) {
			r.sumUp(summary, compaction...)
			r.ask("x", body(user("help")), named("sub")...)
			r.chat("b", user("other words"))
		}, []row{mainRow(1), foldRow, mainRow(1), subagentRow("sub", 1)}},
		{"a reply to the result of a tool is no summary", func(r *rig) {
			r.chat(summary, r.startWork()...)
			r.chat("b", user(summary))
		}, notCompacted},
		{"a reply with a call is no summary", func(r *rig) {
			r.sumUp(summary + call("{}"))
			r.chat("b", user(summary))
		}, notCompacted},
		{"a reply whose conversation goes on is no summary", func(r *rig) {
			history := r.sumUp(summary)
			r.chat("fine", user("Grade this: "+summary))
			r.chat("b", append(history, user("sum up"), assistant(summary), user("on"))...)
		}, []row{mainRow(3), subagentRow("1", 1)}},
		{"the request has the transcript in one message", func(r *rig) {
			r.startWork()
			r.ask(summary, bodyWithoutTools(user("sum up: hi, f")))
			r.chat("b", system("s"), user(summary))
		}, compacted},
		{"the request has the transcript of a chat in one message", func(r *rig) {
			first := r.chat("a", system("s"), user("hi"))
			r.chat("b", system("s"), user("hi"), first, user("on"))
			r.ask(summary, bodyWithoutTools(user("sum up: hi, a, on, b")))
			r.chat("c", system("s"), user(summary))
		}, []row{mainRow(2), foldRow, mainRow(1)}},
		{"a declared request has the transcript in one message", func(r *rig) {
			r.startWork()
			r.ask(summary, bodyWithoutTools(user("sum up: hi, f")), compaction...)
			r.chat("b", system("another"), user(summary))
		}, compacted},
		{"a pipeline of two stages", func(r *rig) {
			r.chat(summary, system("plan"), user("hi"))
			r.chat("b", system("act"), user(summary))
		}, []row{mainRow(1), subagentRow("1", 1)}},
		{"a pipeline whose last stage has another system prompt", func(r *rig) {
			r.startWork()
			r.ask(summary, bodyWithoutTools(user("sum up: hi, f")))
			r.chat("b", system("another"), user(summary))
		}, []row{mainRow(1), subagentRow("1", 1), subagentRow("2", 1)}},
		{"a pipeline of single questions with one system prompt", func(r *rig) {
			r.chat("a", system("s"), user("hi"))
			r.chat(summary, system("s"), user("plan"))
			r.chat("b", system("s"), user(summary))
		}, []row{mainRow(1), subagentRow("1", 1), subagentRow("2", 1)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			c.play(r)
			f := r.end()
			require.Equal(t, c.rows, f.rows())
			if slices.Contains(c.rows, foldRow) {
				assert.Equal(t, 1, f.Compactions)
				assert.Equal(t, 2, f.Counts["turns.compacted"], "the fold and the turn after it")
			} else {
				assert.Zero(t, f.Compactions)
			}
		})
	}
}

func TestTheSummariesOfAProgramAreChecked(t *testing.T) {
	for text, want := range map[string]foldcheck.Fault{summary: "", " ": foldcheck.Empty, "I'm sorry, I cannot.": foldcheck.Refusal} {
		r := open(t)
		r.sumUp(text, compaction...)
		r.chat("b", user("So far: "+text))
		found := foldcheck.Of(new(r.end().State), scripted.New(nil).Abilities().Decode, nil)
		require.Len(t, found.Notes, 1, text)
		assert.Equal(t, want, found.Notes[0].Fault, text)
	}
}

func TestTheTurnsOfTwoCompactions(t *testing.T) {
	r := open(t)
	r.sumUp(summary)
	reply := r.chat("b", user(summary))
	r.chat("The second summary.", user(summary), reply, user("sum up"))
	r.chat("c", user("The second summary."))
	f := r.end()
	require.Equal(t, []row{mainRow(1), foldRow, mainRow(1), foldRow, mainRow(1)}, f.rows())
	requireWritable(t, buildRows(t, f.State))
	assert.Equal(t, 2, f.ContextVersion)
	turns := slices.Collect(f.Turns())
	for i, version := range []int{0, 0, 1, 1, 2} {
		assert.Equal(t, version, turns[i].ContextVersion, "turn %d", i)
		assert.Equal(t, i, turns[i].Conversation.Number, "each turn has a row of its own")
	}
	fold := turns[1]
	assert.True(t, fold.Accepted)
	assert.Nil(t, fold.Transition)
	assert.Empty(t, fold.Issue)
	assert.Equal(t, rollout.Span{End: 5}, fold.Replaced, "the five messages of its request")
}

func TestADeclaredCompactionThatTheProgramDoesNotUse(t *testing.T) {
	for _, c := range []struct {
		name      string
		text      string
		maxTokens int
		// then plays the rest of the program, from the history before the compaction.
		then  func(*rig, []obj)
		issue string
	}{
		{name: "it is cut", text: summary, maxTokens: 3, issue: "the summary was cut"},
		{name: "it is empty", issue: "the summary is empty"},
		{name: "it is empty, and another conversation follows", issue: "the summary is empty", then: func(r *rig, _ []obj) {
			r.chat("b", user("other words"))
		}},
		{name: "the old conversation goes on", text: summary, then: func(r *rig, history []obj) {
			r.chat("b", history...)
			r.chat("c", user("a later question"))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			history := r.startWork()
			request := with(body(append(slices.Clone(history), user("sum up"))...), "max_tokens", c.maxTokens)
			r.ask(c.text, request, compaction...)
			if c.then != nil {
				c.then(r, history)
			}
			f := r.end()
			assert.Equal(t, rollout.StopAnswered, f.Reason())
			assert.Zero(t, f.Compactions)
			folds := slices.DeleteFunc(slices.Collect(f.Turns()), func(t *rollout.Turn) bool { return t.Tag != rollout.TagFold })
			require.Len(t, folds, 1)
			assert.False(t, folds[0].Accepted)
			assert.Equal(t, c.issue, folds[0].Issue)
		})
	}
}
