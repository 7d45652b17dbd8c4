package gateway

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// told writes the main conversation of an episode as "prompt > completion". A call is written as its arguments.
func told(e rollout.Episode) string {
	texts := func(messages []rollout.Message) string {
		var all []string
		for _, m := range messages {
			text := m.Content
			for _, c := range m.ToolCalls {
				text += string(c.Arguments)
			}
			all = append(all, text)
		}
		return strings.Join(all, "|")
	}
	return texts(e.Main().Prompt) + " > " + texts(e.Main().Completion())
}

// A program makes four calls, and changes its history after each result. It must get the episode of one that only appends.
func TestHowAProgramKeepsItsHistoryChangesNoEpisode(t *testing.T) {
	task := []obj{system("s"), user("hi")}
	newest := func(history []obj) []obj { return history[len(history)-2:] }
	notes := func(r *rig, history []obj) []obj {
		text := fmt.Sprint(summary, r.policy.Calls())
		r.chat(text, append(slices.Clone(history), user("sum up"))...)
		return []obj{user("So far: " + text)}
	}
	for _, c := range []struct {
		name   string
		notes  int
		change func(*rig, []obj) []obj
	}{
		{"appends", 0, func(_ *rig, h []obj) []obj { return h }},
		{"keeps the newest turn", 0, func(_ *rig, h []obj) []obj { return slices.Concat(task, newest(h)) }},
		{"masks old results", 0, func(_ *rig, h []obj) []obj {
			if at := len(h) - 3; at > 2 {
				h[at] = with(h[at], "content", "[cleared]")
			}
			return h
		}},
		{"summarises", 4, func(r *rig, h []obj) []obj { return slices.Concat(task, notes(r, h), []obj{user("Go on.")}) }},
		{"summarises, and drops the task", 4, func(r *rig, h []obj) []obj { return slices.Concat(task[:1], notes(r, h)) }},
		{"summarises, and keeps the newest turn", 4, func(r *rig, h []obj) []obj { return slices.Concat(task, notes(r, h), newest(h)) }},
		{"keeps the notes in the system prompt", 4, func(r *rig, h []obj) []obj {
			return []obj{system(fmt.Sprint("s\n", notes(r, h)[0]["content"])), task[1]}
		}},
		{"keeps the notes as a reply", 4, func(r *rig, h []obj) []obj {
			return slices.Concat(task, []obj{assistant(notes(r, h)[0]["content"]), user("Go on.")})
		}},
		{"retells, and puts the notes first", 4, func(r *rig, h []obj) []obj {
			return slices.Concat(notes(r, []obj{user(fmt.Sprint(h))}), newest(h))
		}},
		{"retells, and puts the notes last", 3, func(r *rig, h []obj) []obj {
			if len(h) == len(task)+2 {
				return h // there is nothing to drop yet
			}
			return slices.Concat(task, newest(h), notes(r, []obj{system("You write notes."), user(fmt.Sprint(h))}))
		}},
	} {
		for _, kinds := range []int{1, 4} {
			t.Run(fmt.Sprintf("%s, with %d different calls", c.name, kinds), func(t *testing.T) {
				r := open(t)
				history := slices.Clone(task)
				want := "s|hi > "
				for i := range 4 {
					arguments, answer := fmt.Sprintf(`{"n": %d}`, i%kinds), fmt.Sprint("result ", i%kinds)
					reply := r.chat(call(arguments), history...)
					history = c.change(r, append(history, reply, result(reply, 0, answer)))
					want += arguments + "|" + answer + "|"
				}
				r.chat("done", history...)
				e := r.end().Episode()
				require.Equal(t, want+"done", told(e))
				written := 0
				for i, reply := range e.Replies {
					require.Equal(t, i, reply.Number)
					written += len(reply.Notes)
				}
				require.Equal(t, c.notes, written)
			})
		}
	}
}

func TestTheMainConversationOfAnEpisode(t *testing.T) {
	for _, c := range []struct {
		name, want string
		play       func(*rig)
	}{
		{"steps without history", "s|In the hall. > down|In the cellar.|up|In the hall.|out", func(r *rig) {
			r.chat("down", system("s"), user("In the hall."))
			r.chat("up", system("s"), user("In the cellar."))
			r.chat("out", system("s"), user("In the hall."))
		}},
		{"the task and the last observation", "hi > a|one|b|two|c|three|d", func(r *rig) {
			r.chat("a", user("hi"))
			r.chat("b", user("hi"), user("one"))
			r.chat("c", user("hi"), user("two"))
			r.chat("d", user("hi"), user("three"))
		}},
		{"the history in one message", "Q > I look around|a door|I open it|a hall|done", func(r *rig) {
			r.chat("I look around", user("Q"))
			r.chat("I open it", user("Q I look around a door"))
			r.chat("done", user("Q I look around a door I open it a hall"))
		}},
		{"a loop in a sliding window", "hi > wait|nothing|wait|nothing|wait|nothing|wait", func(r *rig) {
			reply := r.chat("wait", user("hi"))
			for range 3 {
				reply = r.chat("wait", user("hi"), reply, user("nothing"))
			}
		}},
		{"the program begins again", "s|hi > {}|ok|a|b", func(r *rig) {
			r.chat("a", r.startWork()...)
			r.chat("b", system("s"), user("hi"))
		}},
		{"another task is another conversation", "s|other > b", func(r *rig) {
			r.chat("a", r.startWork()...)
			r.chat("b", system("s"), user("other"))
		}},
		{"the program goes back", "s|hi > {}|ok|a|try again|b", func(r *rig) {
			history := r.startWork()
			r.chat("a", history...)
			r.chat("b", append(history, user("try again"))...)
		}},
		{"a reply that the program asked for again", "s|hi > {}|ok|b", func(r *rig) {
			history := r.startWork()
			r.chat("a", history...)
			r.chat("b", history...)
		}},
		{"the program edits a reply", "hi > as sampled|more|b", func(r *rig) {
			r.chat("as sampled", user("hi"))
			r.chat("b", user("hi"), assistant("edited"), user("more"))
		}},
		{"the program writes behind a reply", "hi > Action: look|Observation: a door|more|b", func(r *rig) {
			r.chat("Action: look", user("hi"))
			r.chat("b", user("hi"), assistant("Action: look\nObservation: a door"), user("more"))
		}},
		{"the program adds a plan", "hi > as sampled|a door|a plan|go|b", func(r *rig) {
			r.chat("as sampled", user("hi"))
			r.chat("b", user("hi"), assistant("edited"), user("a door"), assistant("a plan"), user("go"))
		}},
		{"an observation has the word summary", "hi > a|one|b|test summary|I will mend it.|two|c", func(r *rig) {
			a := r.chat("a", user("hi"))
			b := r.chat("b", user("hi"), a, user("one"))
			kept := r.chat("I will mend it.", user("hi"), a, user("one"), b, user("test summary"))
			r.chat("c", user("hi"), kept, user("two"))
		}},
		{"notes twice, without tools", "s|hi > a|one|b|two|c", func(r *rig) {
			a := r.ask("a", bodyWithoutTools(system("s"), user("hi")))
			r.ask("The first notes.", bodyWithoutTools(system("s"), user("hi"), a, user("one"), user("Write your notes.")))
			b := r.ask("b", bodyWithoutTools(system("s The first notes."), user("hi")))
			r.ask("The second notes.", bodyWithoutTools(system("s The first notes."), user("hi"), b, user("two"), user("Write your notes.")))
			r.ask("c", bodyWithoutTools(system("s The second notes."), user("hi")))
		}},
		{"a reply is the prefill of the next", "hi > Action: look. A door. Open it.", func(r *rig) {
			r.chat("Action: look.", user("hi"))
			r.ask(" Open it.", with(body(user("hi"), assistant("Action: look. A door.")), "continue_final_message", true))
		}},
		{"examples are part of the prompt", "1+1|2|2+2 > 4", func(r *rig) { r.chat("4", user("1+1"), assistant("2"), user("2+2")) }},
		{"one of several choices", "hi > a|more|b", func(r *rig) {
			first := r.ask("a", with(body(user("hi")), "n", 3))
			r.ask("b", with(body(user("hi"), first, user("more")), "n", 2))
		}},
		{"empty notes", "s|hi > {}|ok|b", func(r *rig) {
			r.sumUp("")
			r.chat("b", system("s"), user("hi. So far: "))
		}},
		{"a call in the place of notes", "s|hi > {}|ok|b", func(r *rig) {
			r.sumUp(call("{}"))
			r.chat("b", system("s"), user("hi. So far: "))
		}},
		{"short notes on a retold conversation", "s|hi > {}|b", func(r *rig) {
			r.startWork()
			r.ask("7", bodyWithoutTools(user("sum up: hi, f, ok")))
			r.chat("b", system("s"), user("hi. So far: 7"))
		}},
		{"a retold conversation, with the notes in the system prompt", "s|hi > {}|b", func(r *rig) {
			r.startWork()
			r.ask(summary, bodyWithoutTools(user("sum up: hi, f, ok")))
			r.chat("b", system("s "+summary), user("hi"))
		}},
		{"notes that quote an observation", "hi > a|You opened the ledger.|b", func(r *rig) {
			a := r.chat("a", user("hi"))
			r.chat("You opened the ledger.", user("sum up: hi"))
			r.chat("b", user("So far: You opened the ledger."), a, user("You opened the ledger."))
		}},
		{"notes at the end of each request", "s|hi > {}|ok|b|two|c", func(r *rig) {
			r.sumUp(summary)
			b := r.chat("b", system("s"), user("hi"), user(summary))
			r.chat("c", system("s"), user("hi"), b, user("two"), user(summary))
		}},
		{"one reply between two folds", "s|hi > {}|the middle reply|c", func(r *rig) {
			r.startWork()
			r.chat("The first notes.", system("Sum up."), user("hi, f, ok"))
			r.chat("the middle reply", system("s"), user("Summary: The first notes."))
			r.chat("The second notes.", system("Sum up."), user("It said: the middle reply"))
			r.chat("c", system("s"), user("Summary: The second notes."))
		}},
		{"the program ends after its notes", "s|hi > {}|ok", func(r *rig) { r.sumUp(summary, compaction...) }},
		{"notes in other words", "s|hi > {}|b", func(r *rig) {
			r.startWork()
			r.ask(summary, body(user("sum up: hi, f, ok")), compaction...)
			r.chat("b", user("other words"))
		}},
		{"a new question after the notes", "s|hi > {}|next|b", func(r *rig) {
			r.startWork()
			r.ask(summary, body(user("sum up: hi, f")), compaction...)
			r.chat("b", system("s"), user(summary), user("next"))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			c.play(r)
			require.Equal(t, c.want, told(r.end().Episode()))
		})
	}
}

func TestWhichRepliesHaveANumber(t *testing.T) {
	as := func(name string, messages ...obj) obj { return with(bodyWithoutTools(messages...), "model", name) }
	for _, c := range []struct {
		name string
		want []string
		play func(*rig)
	}{
		{"two players take turns while a title is written", []string{"x1", "o1", "x2", "o2"}, func(r *rig) {
			title := r.start(as("o", user("A title?")), named("titles")...)
			x := r.ask("x1", as("x", user("You begin.")))
			o := r.ask("o1", as("o", user("Your move.")))
			r.ask("x2", as("x", user("You begin."), x, user("Again.")))
			title.reply("title")
			r.ask("o2", as("o", user("Your move."), o, user("Again.")))
		}},
		{"stages without names", []string{"41", "reject"}, func(r *rig) {
			r.ask("41", bodyWithoutTools(system("Solve."), user("6 times 7?")))
			r.ask("reject", bodyWithoutTools(system("Check."), user("Is it right?")))
		}},
		{"a planner without tools", []string{"first look around", "done"}, func(r *rig) {
			r.ask("first look around", bodyWithoutTools(user("Plan.")))
			r.chat("done", user("Do this: first look around"))
		}},
		{"a title, and a subagent in a call", []string{"", "done"}, func(r *rig) {
			r.ask("title", bodyWithoutTools(user("A title for: hi")))
			history := r.startWork()
			r.chat("found", system("You search."), user("Look."))
			r.chat("done", history...)
		}},
		{"choices", []string{"a"}, func(r *rig) { r.ask("a", with(body(user("hi")), "n", 3)) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			c.play(r)
			f := r.end()
			var got []string
			for _, reply := range f.Episode().Numbered() {
				got = append(got, reply.Content)
				require.Same(t, reply.Turns[0], slices.Collect(f.Turns())[reply.At])
			}
			require.Equal(t, c.want, got)
			require.Equal(t, len(c.want), f.Replies())
		})
	}
}

func TestTimingDoesNotOrderParallelReplies(t *testing.T) {
	order := func(first, second string) (names []string) {
		r := open(t)
		a := r.start(with(body(user(first)), "model", first))
		b := r.start(with(body(user(second)), "model", second))
		a.reply("a move")
		b.reply("a move")
		for _, reply := range r.end().Episode().Numbered() {
			names = append(names, reply.Agent)
		}
		return names
	}
	require.Equal(t, order("x", "o"), order("o", "x"))
}

// requireEachCallHasItsResult checks the episode of a capture, in which the program has answered each call once.
func requireEachCallHasItsResult(t *testing.T, e rollout.Episode, replies int) {
	main := e.Main().Replies
	require.Len(t, main, replies)
	for _, r := range main[:replies-1] {
		results := slices.DeleteFunc(slices.Clone(r.Observations), func(m rollout.Message) bool { return m.Role != rollout.RoleTool })
		require.Len(t, results, len(r.ToolCalls), "reply %d", r.Number)
	}
	for _, r := range main {
		for _, notes := range r.Notes {
			require.NotContains(t, told(e), notes)
		}
	}
}
