package gateway

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/batch/tally"
	"focus/rollout"
)

const question = "What is six times seven?"

// as returns the header that names an agent.
func as(name string) []string { return []string{"X-Focus-Agent", name} }

// say sends a request without tools.
func (r *rig) say(text string, messages ...obj) obj {
	r.Helper()
	return r.ask(text, bodyWithoutTools(messages...))
}

// sayAs is like say for a request with a model name.
func (r *rig) sayAs(model, text string, messages ...obj) obj {
	r.Helper()
	return r.ask(text, with(bodyWithoutTools(messages...), "model", model))
}

func openWithQuestion(t *testing.T, main string) *rig {
	r := open(t, setup{Main: main})
	r.session.expansion.Task.Messages = []rollout.Message{rollout.System("Be brief."), rollout.User(question)}
	return r
}

func TestTheMainConversationAndWhetherItIsCertain(t *testing.T) {
	task := user(question)
	title := user("Write a title for this chat.")
	verdict := user(question + " The answer was 42. Say PASS if you find that it is right.")
	solverAndJudge := func(r *rig) {
		r.sayAs("solver", "42", task)
		r.sayAs("judge", "PASS", verdict)
	}
	for _, c := range []struct {
		name, main string
		play       func(*rig)
		answer     string
		uncertain  bool
	}{
		{name: "a title comes last", answer: "42", play: func(r *rig) {
			r.say("42", task)
			r.say("Products", title)
		}},
		{name: "a title comes first", answer: "42", play: func(r *rig) {
			r.say("Products", title)
			r.say("42", task)
		}},
		{name: "a title follows an agent with tools that has the task in other words", answer: "42", play: func(r *rig) {
			r.chat("42", user("6*7"))
			r.say("Products", title)
		}},
		{name: "a title has the header of its agent", answer: "42", play: func(r *rig) {
			r.ask("42", bodyWithoutTools(task), as("solver")...)
			r.ask("Products", bodyWithoutTools(title), as("solver")...)
		}},
		{name: "a title has a second model name", answer: "42", play: func(r *rig) {
			r.sayAs("large", "42", task)
			r.sayAs("small", "Products", title)
		}},
		{name: "a title follows a solver with a header", answer: "42", play: func(r *rig) {
			r.ask("42", bodyWithoutTools(task), as("solver")...)
			r.say("Products", title)
		}},
		{name: "the last stage gets only the result", answer: "It is 42, I think.", uncertain: true, play: func(r *rig) {
			r.say("It is 42, I think.", task)
			r.say("XLII", user("Write 42 as a Roman numeral, and nothing else."))
		}},
		{name: "two requests without the task follow", answer: "42", uncertain: true, play: func(r *rig) {
			r.say("42", task)
			r.say("a", title)
			r.say("b", user("Go on."))
		}},
		{name: "a request without the task has the same system prompt", answer: "42", uncertain: true, play: func(r *rig) {
			r.say("42", system("Play."), task)
			r.say("b", system("Play."), user("Go on."))
		}},
		{name: "only the judge has the task word for word", answer: "PASS", uncertain: true, play: func(r *rig) {
			r.say("42", user("6*7"))
			r.say("PASS", verdict)
		}},
		{name: "a judge looks like the next step", answer: "PASS", uncertain: true, play: func(r *rig) {
			r.say("42", task)
			r.say("PASS", user(question+" 42?"))
		}},
		{name: "a judge has a model name", play: solverAndJudge, answer: "PASS", uncertain: true},
		{name: "the job names the solver", main: "solver", play: solverAndJudge, answer: "42"},
		{name: "the job names an agent that took no turn", main: "sovler", play: solverAndJudge, answer: "PASS", uncertain: true},
		{name: "a judge has a header", answer: "42", play: func(r *rig) {
			r.say("42", task)
			r.ask("PASS", bodyWithoutTools(verdict), as("judge")...)
		}},
		{name: "only the solver has a header", answer: "PASS", uncertain: true, play: func(r *rig) {
			r.ask("42", bodyWithoutTools(task), as("solver")...)
			r.say("PASS", verdict)
		}},
		{name: "the header goes before the model name", main: "solver", answer: "42", play: func(r *rig) {
			r.ask("42", with(bodyWithoutTools(task), "model", "any"), as("solver")...)
			r.sayAs("any", "PASS", verdict)
		}},
		{name: "a critic has the last word", answer: "PASS", uncertain: true, play: func(r *rig) {
			first := r.say("41", task)
			r.say("FAIL", user(question+" Is 41 right?"))
			r.say("42", task, first, user("FAIL"))
			r.say("PASS", verdict)
		}},
		{name: "a simulated user has the first and the last word", answer: "Thanks.", uncertain: true, play: func(r *rig) {
			role := system("Ask this: " + question + " Then say thanks.")
			first := r.say("Six by seven?", role, user("Hello."))
			r.chat("42", user("Six by seven?"))
			r.say("Thanks.", role, user("Hello."), first, user("42"))
		}},
		{name: "a subagent starts within a call", answer: "42", play: func(r *rig) {
			first := r.chat(call("{}"), user("Solve: "+question+" Thanks."))
			r.chat("found", task)
			r.chat("42", user("Solve: "+question+" Thanks."), first, result(first, 0, "found"))
		}},
		{name: "a vote, one request after the other", answer: "41", uncertain: true, play: func(r *rig) {
			r.say("42", task)
			r.say("42", task)
			r.say("41", task)
		}},
		{name: "a vote of the agent that the job names", main: "voter", answer: "42", uncertain: true, play: func(r *rig) {
			first := r.start(bodyWithoutTools(task), as("voter")...)
			second := r.start(bodyWithoutTools(system("Think."), task), as("voter")...)
			first.reply("41")
			second.reply("42")
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openWithQuestion(t, c.main)
			c.play(r)
			f := r.end()
			assert.Equal(t, c.answer, f.answer())
			assert.Equal(t, f.Messages, f.Live().Conversation.Messages, "the log must show the same answer")
			assert.Equal(t, c.uncertain, tally.UncertainMain.In(f.Counts) == 1, "uncertain")
		})
	}
}

func TestTheNamesAndRowsOfAgents(t *testing.T) {
	hall, cellar := user("You are in the hall."), user("You are in the cellar.")
	const draft = "The second draft of the text."
	for _, c := range []struct {
		name string
		play func(*rig)
		rows []row
		// names are those in the info of the rows, and replies those of the log, in its order.
		names, replies []string
	}{
		{
			name: "an agent without history comes back to an observation",
			play: func(r *rig) {
				r.say("down", hall)
				r.say("up", cellar)
				r.say("out", hall)
			},
			rows: []row{mainRow(1), mainRow(1), mainRow(1)}, names: []string{"", "", ""}, replies: []string{"down", "up", "out"},
		},
		{
			name: "its steps have only the system prompt in common",
			play: func(r *rig) {
				for _, board := range []string{"x..", ".ox", "oxo"} {
					r.say("at "+board, system("Play."), user(board))
				}
			},
			rows: []row{mainRow(1), mainRow(1), mainRow(1)}, replies: []string{"at x..", "at .ox", "at oxo"},
		},
		{
			name: "two players without history see the same observation",
			play: func(r *rig) {
				r.sayAs("x", "1", hall)
				r.sayAs("o", "2", hall)
				r.sayAs("x", "3", hall)
				r.sayAs("o", "4", user("Dark."))
			},
			rows:  []row{mainRow(1), mainRow(1), subagentRow("x", 1), subagentRow("x", 1)},
			names: []string{"o", "o", "x", "x"}, replies: []string{"2", "4", "1", "3"},
		},
		{
			name: "two players share one history",
			play: func(r *rig) {
				first := r.sayAs("x", "1", hall)
				r.sayAs("o", "2", hall, first, cellar)
			},
			rows: []row{mainRow(1), subagentRow("x", 1)}, names: []string{"o", "x"},
		},
		{
			name: "a subagent of Claude Code keeps its id, and has its model's name",
			play: func(r *rig) {
				r.sayAs("large", "1", hall)
				r.ask("2", with(body(cellar), "model", "small"), named("a7")...)
			},
			rows: []row{mainRow(1), subagentRow("a7", 1)}, names: []string{"large", "small"},
		},
		{
			name: "a second model writes the summary",
			play: func(r *rig) {
				first := r.sayAs("large", "1", hall)
				r.sayAs("small", summary, hall, first, user("Summarize."))
				r.sayAs("large", "2", user(summary))
			},
			rows: []row{mainRow(1), foldRow, mainRow(1)}, names: []string{"large", "small", "large"},
		},
		{
			name: "a second stage quotes a draft",
			play: func(r *rig) {
				first := r.say("A first one.", hall)
				r.say(draft, hall, first, user("Improve it."))
				r.say("Polished.", user("Polish: "+draft))
			},
			rows: []row{mainRow(1), subagentRow("1", 2)},
		},
		{
			name: "an editor quotes the draft of a summary",
			play: func(r *rig) {
				first := r.say("A first one.", system("Write."), hall)
				r.say(draft, system("Write."), hall, first, user("Shorten the summary."))
				r.say("Polished.", system("Edit."), user(draft))
			},
			rows: []row{mainRow(1), subagentRow("1", 2)},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			c.play(r)
			f := r.end()
			require.Equal(t, c.rows, f.rows())
			for i, name := range c.names {
				assert.Equal(t, name, f.samples[i].Info.Agent, "row %d", i)
			}
			for i, reply := range c.replies {
				assert.Equal(t, rollout.Text{Content: reply}, f.firstTurnOf(f.samples[i]).Transition.Action, "row %d", i)
			}
		})
	}
}

func TestALimitLeavesTheLastStepOfAnAgentWithoutHistoryTheMainOne(t *testing.T) {
	r := open(t)
	r.chat("down"+call("{}"), user("You are in the hall."))
	r.chat("up"+call("{}"), user("You are in the cellar."))
	assert.Equal(t, "up", r.endWith(rollout.StopTimeLimit, nil).answer())
}
