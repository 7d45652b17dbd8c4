package gateway

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func TestWhichConversationRewardsRead(t *testing.T) {
	// withCall is a reply that has a text and calls a tool.
	withCall := func(text string) string { return text + call("{}") }
	for _, c := range []struct {
		name string
		play func(*rig)
		// cutShort says that the program has run out of time.
		cutShort  bool
		answer    string
		rows      []row
		uncertain bool
	}{
		{
			name: "a judge is asked last, so the choice is uncertain",
			play: func(r *rig) {
				r.chat("42", user("task"))
				r.chat("fine", user("grade it"))
			},
			answer: "fine", rows: []row{mainRow(1), subagentRow("1", 1)}, uncertain: true,
		},
		{
			name: "a judge with a name is a subagent",
			play: func(r *rig) {
				r.chat("42", user("task"))
				r.ask("fine", body(user("grade it")), named("judge")...)
			},
			answer: "42", rows: []row{mainRow(1), subagentRow("judge", 1)},
		},
		{
			name: "an agent with a name comes first",
			play: func(r *rig) {
				r.ask("plan", body(user("plan it")), named("planner")...)
				r.chat("42", user("task"))
			},
			answer: "42", rows: []row{mainRow(1), subagentRow("planner", 1)},
		},
		{
			name: "a subagent works between two turns of the main agent",
			play: func(r *rig) {
				first := r.chat("41", user("task"))
				r.chat("wrong", user("grade it"))
				r.chat("42", user("task"), first, user("try again"))
			},
			answer: "42", rows: []row{mainRow(2), subagentRow("1", 1)},
		},
		{
			name: "a subagent with a name starts with the history of its caller",
			play: func(r *rig) {
				first := r.chat("41", user("task"))
				r.ask("wrong", body(user("task"), first, user("grade it")), named("judge")...)
				r.chat("42", user("task"), first, user("try again"))
			},
			answer: "42", rows: []row{mainRow(2), subagentRow("judge", 1)},
		},
		{
			name: "all agents have names",
			play: func(r *rig) {
				r.ask("draft", body(user("first task")), named("writer")...)
				r.ask("fine", body(user("grade it")), named("judge")...)
				r.ask("42", body(user("second task")), named("writer")...)
			},
			answer: "42", rows: []row{mainRow(1), mainRow(1), subagentRow("judge", 1)},
		},
		{
			name: "the last reply never arrives",
			play: func(r *rig) {
				first := r.chat("42", user("task"))
				r.askAndLose("lost", body(user("task"), first, user("go on")))
			},
			answer: "42", rows: []row{undeliveredRow, mainRow(1)},
		},
		{
			name: "an earlier agent whose only reply never arrived leaves no doubt",
			play: func(r *rig) {
				r.askAndLose("lost", body(user("title")))
				r.chat("42", user("task"))
			},
			answer: "42", rows: []row{{agent: "1", turns: 1, notTrained: "undelivered"}, mainRow(1)},
		},
		{
			name: "the program ends after a compaction",
			play: func(r *rig) {
				first := r.chat("42", user("task"))
				r.ask("the summary", body(user("task"), first, user("sum up")), compaction...)
			},
			answer: "42", rows: []row{foldRow, mainRow(1)},
		},
		{
			name: "a turn with a name goes before a compaction without one",
			play: func(r *rig) {
				r.ask("42", body(user("task")), named("solver")...)
				r.ask("the summary", body(user("sum up")), compaction...)
			},
			answer: "42", rows: []row{mainRow(1), {agent: "1", turns: 1, fold: true}},
		},
		{
			name: "the time is up within a subagent",
			play: func(r *rig) {
				r.chat(withCall("main waits"), user("task"))
				sub := r.chat(withCall("sub looks"), user("help"))
				r.chat("sub is done", user("help"), sub, result(sub, 0, "ok"))
			},
			cutShort: true, answer: "main waits", rows: []row{mainRow(1), subagentRow("1", 2)},
		},
		{
			name: "the time is up in the second call of the main agent",
			play: func(r *rig) {
				first := r.chat(withCall("main looks"), user("task"))
				r.chat(withCall("main waits"), user("task"), first, result(first, 0, "ok"))
				r.chat("sub is done", user("help"))
			},
			cutShort: true, answer: "main waits", rows: []row{mainRow(2), subagentRow("1", 1)},
		},
		{
			name: "the time is up within the subagent of a subagent",
			play: func(r *rig) {
				r.chat(withCall("main waits"), user("task"))
				r.chat(withCall("sub waits"), user("help"))
				r.chat("done", user("help me too"))
			},
			cutShort: true, answer: "main waits", rows: []row{mainRow(1), subagentRow("1", 1), subagentRow("2", 1)},
		},
		{
			name: "the time is up, and an abandoned subagent has an open call",
			play: func(r *rig) {
				first := r.chat(withCall("main waits"), user("task"))
				r.chat(withCall("sub waits"), user("help"))
				r.chat("main goes on", user("task"), first, result(first, 0, "gave up"))
			},
			cutShort: true, answer: "main goes on", rows: []row{mainRow(2), subagentRow("1", 1)},
		},
		{
			name: "the time is up, and the earlier agent has no call",
			play: func(r *rig) {
				r.chat("the plan", user("plan it"))
				r.chat("42", user("task"))
			},
			cutShort: true, answer: "42", rows: []row{mainRow(1), subagentRow("1", 1)}, uncertain: true,
		},
		{
			name: "the time is up, and the earlier agent with a call has a name",
			play: func(r *rig) {
				r.ask(withCall("sub waits"), body(user("help")), named("sub")...)
				r.chat("42", user("task"))
			},
			cutShort: true, answer: "42", rows: []row{mainRow(1), subagentRow("sub", 1)},
		},
		{
			name: "the time is up, and the earlier call never arrived",
			play: func(r *rig) {
				r.askAndLose(withCall("lost"), body(user("help")))
				r.chat("42", user("task"))
			},
			cutShort: true, answer: "42", rows: []row{{agent: "1", turns: 1, notTrained: "undelivered"}, mainRow(1)},
		},
		{
			name: "the program ends by itself after a stage that ended with a call",
			play: func(r *rig) {
				r.chat(withCall("I submit the plan"), user("plan it"))
				r.chat("42", user("task"))
			},
			answer: "42", rows: []row{mainRow(1), subagentRow("1", 1)}, uncertain: true,
		},
		{
			name: "an undo goes back behind a longer conversation",
			play: func(r *rig) {
				first := r.chat("a", user("task"))
				second := r.chat("b", user("task"), first, user("left"))
				r.chat("c", user("task"), first, user("left"), second, user("on"))
				r.chat("42", user("task"), first, user("right"))
			},
			answer: "42",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			r.session.expansion.Task.Messages = []rollout.Message{rollout.User("task")}
			c.play(r)
			stop := rollout.StopAnswered
			if c.cutShort {
				stop = rollout.StopTimeLimit
			}
			f := r.endWith(stop, nil)
			assert.Equal(t, c.answer, f.answer())
			assert.Equal(t, f.Messages, f.Live().Conversation.Messages, "the log must show the same answer")
			assert.Equal(t, c.uncertain, f.Counts["unsure"] == 1, "uncertain")
			if c.rows != nil {
				assert.Equal(t, c.rows, f.rows())
			}
		})
	}
}

// Two requests are open at once. Each case is played in all orders of their arrivals and of their replies.
func TestTimingDoesNotChooseAmongParallelLastTurns(t *testing.T) {
	for _, c := range []struct {
		name        string
		main, other obj
	}{
		{"tools go before more messages", body(user("task")), bodyWithoutTools(system("be short"), user("title"))},
		{"more messages decide next", body(system("be right"), user("task")), body(user("title"))},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, []string{"main", "main", "main", "main"}, answersInAllOrders(t, c.main, c.other))
		})
	}
	t.Run("nothing tells them apart", func(t *testing.T) {
		answers := answersInAllOrders(t, body(user("one")), body(user("two")))
		assert.Len(t, slices.Compact(answers), 1, "%q", answers)
	})
}

func answersInAllOrders(t *testing.T, main, other obj) []string {
	requests := map[string]obj{"main": main, "other": other}
	orders := [][]string{{"main", "other"}, {"other", "main"}}
	var answers []string
	for _, arrivals := range orders {
		for _, replies := range orders {
			r := open(t)
			started := map[string]*openRequest{}
			for _, name := range arrivals {
				started[name] = r.start(requests[name])
			}
			for _, name := range replies {
				started[name].reply(name)
			}
			answers = append(answers, r.end().answer())
		}
	}
	return answers
}

func TestALimitInASubagentLeavesItsCallerTheMainAgent(t *testing.T) {
	for _, c := range []struct {
		name     string
		maxSteps int
		rows     []row
	}{
		{"the limit refuses the second turn of the subagent", 2, []row{mainRow(1), subagentRow("1", 1)}},
		{"the limit refuses the second turn of the caller", 3, []row{mainRow(1), subagentRow("1", 2)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, setup{MaxSteps: c.maxSteps})
			main := r.chat(call("{}"), user("main"))
			sub := r.chat(call("{}"), user("sub"))
			r.willSay("the subagent's answer")
			post(t.Context(), r.session, chatPath, body(user("sub"), sub, result(sub, 0, "ok")))
			post(t.Context(), r.session, chatPath, body(user("main"), main, result(main, 0, "ok")))
			f := r.end()
			require.Equal(t, rollout.StopMaxSteps, f.Reason())
			require.Equal(t, c.rows, f.rows())
			require.Equal(t, "main", f.Messages.At(0).Content)
		})
	}
}

func TestWhichSubagentsAreUnfinished(t *testing.T) {
	r := open(t)
	r.model.KnownAgent = true
	r.chat(call("{}"), user("main"))
	r.ask(call("{}"), body(user("a")), named("a-waits-for-a-result")...)
	first := r.ask(call("{}"), body(user("b")), named("b-has-its-answer")...)
	r.ask("done", body(user("b"), first, result(first, 0, "ok")), named("b-has-its-answer")...)
	first = r.ask("so far", body(user("c")), named("c-waits-for-a-reply")...)
	cancelled := r.start(body(user("c"), first, user("on")), named("c-waits-for-a-reply")...)
	r.askAndLose(call("{}"), body(user("d")), named("d-never-got-its-call")...)

	f := r.end()
	require.Equal(t, http.StatusForbidden, cancelled.status())
	unfinished := map[string]bool{}
	for _, sample := range f.samples {
		unfinished[sample.Agent] = sample.Info.Unfinished
	}
	require.Equal(t, map[string]bool{
		"": false, "a-waits-for-a-result": true, "b-has-its-answer": false, "c-waits-for-a-reply": true, "d-never-got-its-call": false,
	}, unfinished)
}

func TestEqualSubagentsContinueTheirOwnTurns(t *testing.T) {
	r := open(t)
	one := r.start(body(user("hi")))
	two := r.start(body(user("hi")))
	same := one.reply("same")
	two.reply("same")
	r.chat("same", user("hi"), same, user("x"))
	r.chat("same", user("hi"), same, user("y"))
	r.chat("same", user("hi"), same, user("x"), same, user("z"))
	r.chat("same", user("hi"), same, user("y"), same, user("z"))
	require.Equal(t, []row{mainRow(3), subagentRow("1", 3)}, r.end().rows())
}

func TestInterleavedAgentsGiveTheSameRowsInAnyOrder(t *testing.T) {
	slowtest.Mark(t)
	const agents, turnsEach = 11, 3
	wantRows := []row{mainRow(turnsEach + 1)}
	for number := 1; number < agents; number++ {
		wantRows = append(wantRows, subagentRow(strconv.Itoa(number), turnsEach))
	}
	var firstRun []string
	for seed := range uint64(3) {
		r := open(t)
		histories := make([][]obj, agents)
		for i := range histories {
			histories[i] = []obj{user(fmt.Sprint("agent ", i))}
		}
		for _, n := range rand.New(rand.NewPCG(seed, 0)).Perm(agents * turnsEach) {
			i := n % agents
			reply := r.chat(call("{}"), histories[i]...)
			histories[i] = append(histories[i], reply, result(reply, 0, "ok"))
		}
		r.chat("the answer", histories[0]...)
		f := r.end()
		require.Equal(t, wantRows, f.rows(), "seed %d", seed)
		require.Equal(t, "the answer", f.answer())
		require.Equal(t, "agent 0", f.Seed[0].Content)
		var run []string
		for i, sample := range f.samples {
			require.Equal(t, i > 0, sample.Info.Unfinished)
			run = append(run, fmt.Sprint(sample.TokenIDs, sample.Info.Turns, string(sample.Messages), string(sample.Tools)))
		}
		if firstRun == nil {
			firstRun = run
		}
		require.Equal(t, firstRun, run, "seed %d", seed)

		// The same turns give the same number of rows if they are interleaved, and lie on two edges.
		turns := slices.SortedStableFunc(f.Turns(), func(a, b *rollout.Turn) int { return a.Covers - b.Covers })
		middle := rollout.NewState(f.Task, nil, nil, nil).WithTurn(turns[:15]...)
		rows := buildRows(t, middle, middle.WithTurn(turns[15:]...).Ended(rollout.StopAnswered, nil))
		require.Len(t, rows.Samples, agents)
		requireWritable(t, rows)
	}
}
