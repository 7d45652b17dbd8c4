package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/dataset"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// steadyWorkspace allows a branch everywhere. Its check fails with err.
type steadyWorkspace struct{ err error }

func (steadyWorkspace) Begin(context.Context) error                { return nil }
func (steadyWorkspace) Note(context.Context, string) (bool, error) { return true, nil }
func (s steadyWorkspace) Check(context.Context) error              { return s.err }

// program is an agent program. It gets its answers from ask, and ends when one is empty.
type program func(ask askFunc)

// askFunc sends a request to which the policy says a text, and returns the message that the program gets.
type askFunc func(text string, request obj, header ...string) obj

// play runs a program as a branch of past, and returns the bodies of its answers.
func (r *rig) play(branch string, workspace Workspace, past Past, run program) (s rollout.State, record *Record, answers []string, err error) {
	x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: branch, Keep: true}
	session := r.gateway.OpenAt(r.Context(), r.model, x, workspace, past)
	run(func(text string, request obj, header ...string) obj {
		r.willSay(text)
		_, answer := post(r.Context(), session, chatPath, request, header...)
		answers = append(answers, gjson.Get(answer, "[choices,usage,error]").Raw)
		return messageOf(answer)
	})
	s, err = session.Finish(rollout.StopAnswered, nil)
	stored, _ := json.Marshal(session.Record()) // as in the log
	require.NoError(r, json.Unmarshal(stored, &record))
	return s, record, answers, err
}

func pointsOf(record *Record) (points []int) {
	for i, t := range record.Turns {
		if t.Point {
			points = append(points, i)
		}
	}
	return points
}

func pastOf(s rollout.State, record *Record, point int) Past {
	return Past{slices.Collect(s.Turns())[:point+1], record}
}

// loop is a program that gets these results, and then a last reply.
func loop(results ...string) program {
	return func(ask askFunc) {
		history := []obj{user("go")}
		for i, text := range results {
			reply := ask(call(fmt.Sprintf(`{ "n":%d}`, i)), body(history...))
			if reply == nil {
				return
			}
			history = append(history, reply, result(reply, 0, text))
		}
		ask("done", body(history...))
	}
}

// rowsOfBranch returns the rows of a branch, after the writer has checked them in one tree with the parent's.
func rowsOfBranch(t *testing.T, parent, branch rollout.State, point int) (rows []*dataset.Sample) {
	from := rollout.State{Task: parent.Task}.WithTurn(slices.Collect(parent.Turns())[:point]...)
	tree := dataset.Tree{ID: "tree", Group: "group", Task: parent.Task, Nodes: []dataset.Checkpoint{{Parent: dataset.NoParent}, {State: from}}}
	for _, s := range []rollout.State{parent, branch} {
		turns := slices.Collect(s.Turns())
		require.True(t, slices.Equal(slices.Collect(from.Turns()), turns[:point]), "both have the very same turns")
		end := from.WithTurn(turns[point:]...).Ended(s.Stop, nil)
		end.Settled = &rollout.Transition{Done: true, Outcome: new(1.0)}
		tree.Nodes = append(tree.Nodes, dataset.Checkpoint{Parent: 1, State: end, Rollout: rollout.RolloutID(s.Branch)})
	}
	built, err := dataset.Build(tree)
	require.NoError(t, err)
	for _, row := range built.Samples {
		if string(row.RolloutID) == branch.Branch {
			rows = append(rows, new(*row))
		}
	}
	requireWritable(t, built)
	return rows
}

func TestABranchHasTheIDsOfItsParent(t *testing.T) {
	r := open(t, setup{MaxSteps: 4})
	parent, record, first, err := r.play("0", steadyWorkspace{}, Past{}, loop("chunk 3fa9 took 0.25s: x y", "chunk beef: two", "three"))
	require.NoError(t, err)
	require.Equal(t, []int{1, 2, 3}, pointsOf(record))

	branch, own, again, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 2), loop("chunk 77 took 12.5s: y x", "chunk 0c: two", "other", "one too many"))
	require.NoError(t, err)
	require.Equal(t, first[:2], again[:2], "replies, ids of calls and usage")
	require.EqualValues(t, 4+2, r.policy.Calls(), "only the branch's own turns are sampled")
	require.Equal(t, rollout.StopMaxSteps, branch.Stop, "the parent's turns count")
	was, now := slices.Collect(parent.Turns()), slices.Collect(branch.Turns())
	require.Equal(t, was[2].Prefix().Slice(), r.promptBySeed[now[2].Sampling.Seed].Slice())
	require.NotEqual(t, was[2].Sampling.Seed, now[2].Sampling.Seed)
	require.Regexp(t, "(?s)3fa9.*beef.*other", r.prompt())
	require.Equal(t, "chunk beef: two", branch.Messages.At(4).Content)
	require.Len(t, rowsOfBranch(t, parent, branch, 2), 1)
	require.Equal(t, branch.Generated()-len(was[0].Sampled())-len(was[1].Sampled()), branch.Counts["tokens.trained"])

	require.Equal(t, []int{3}, pointsOf(own))
	grandchild, _, _, err := r.play("2", steadyWorkspace{}, pastOf(branch, own, 3), loop("chunk 1 took 1s: x y", "chunk 2: two", "other"))
	require.NoError(t, err)
	require.Equal(t, now[3].Prefix().Slice(), grandchild.Last().Prefix().Slice())
}

func TestABranchThatDiffersSamplesNothing(t *testing.T) {
	r := open(t)
	const result = `{"returncode": 0, "output": "5 passed"}`
	parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, loop(result, "two"))
	require.NoError(t, err)
	only := func(request obj, header ...string) program {
		return func(ask askFunc) { ask("", request, header...) }
	}
	for _, c := range []struct {
		name      string
		workspace steadyWorkspace
		program   program
		reason    string
	}{
		{name: "other files", workspace: steadyWorkspace{&Mismatch{Reason: "files"}}, program: loop(result, "two"), reason: "files"},
		{name: "another exit code", program: loop(strings.Replace(result, "0", "1", 1), "two"), reason: "exit_code"},
		{name: "another word", program: loop(strings.Replace(result, "passed", "failed", 1), "two"), reason: "output"},
		{name: "the program ends early", program: only(body(user("go"))), reason: "ended"},
		{name: "one more message", program: only(body(user("go"), user("go"))), reason: "requests"},
		{name: "another role", program: only(body(system("go"))), reason: "requests"},
		{name: "other tools", program: only(with(body(user("go")), "tools", []obj{tool("f"), tool("h")})), reason: "requests"},
		{name: "a subagent asks", program: only(body(user("go")), named("sub")...), reason: "requests"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, _, _, err := r.play("1", c.workspace, pastOf(parent, record, 2), c.program)
			var m *Mismatch
			require.ErrorAs(t, err, &m)
			require.Equal(t, c.reason, m.Reason)
			require.EqualValues(t, 3, r.policy.Calls(), "the turns of the parent")
		})
	}
	t.Run("the time is up", func(t *testing.T) {
		session := r.gateway.OpenAt(t.Context(), r.model, agent.Expansion{}, steadyWorkspace{}, pastOf(parent, record, 2))
		_, err := session.Finish(rollout.StopTimeLimit, nil)
		var m *Mismatch
		require.ErrorAs(t, err, &m)
		require.Equal(t, "time", m.Reason)
	})
}

func TestABranchAfterASubagentARetryAndACompaction(t *testing.T) {
	r := open(t, setup{window: 2000})
	programWith := func(helper string) program {
		return func(ask askFunc) {
			first := ask(call(`{}`), body(user("go")))
			ask("", body(user("go")), retry...)
			sub := ask(call(`{"sub": 1}`), body(user("help")), named(helper)...)
			ask("helped", body(user("help"), sub, result(sub, 0, "ok")), named(helper)...)
			history := []obj{user("go"), first, result(first, 0, "helped, says "+helper)}
			second := ask(call(`{"n": 2}`), body(history...))
			require.Nil(t, ask("", body(append(history, second, result(second, 0, strings.Repeat("long ", 500)))...)))
			const notes = "The notes of all the work."
			ask(notes, body(append(history, user("Sum it up."))...))
			third := ask(call(`{"n": 3}`), body(user("So far: "+notes)))
			ask("done", body(user("So far: "+notes), third, result(third, 0, "ok")))
		}
	}
	parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, programWith("a1"))
	require.NoError(t, err)
	require.Equal(t, []int{3, 4, 5, 6}, pointsOf(record), "none within the subagent")
	for _, point := range pointsOf(record) {
		before := r.policy.Calls()
		branch, _, _, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, point), programWith("b2"))
		require.NoError(t, err)
		require.EqualValues(t, parent.Len()-point, r.policy.Calls()-before)
		require.Equal(t, 1, branch.ContextVersion)
		rows := finished{branch, rowsOfBranch(t, parent, branch, point)}.rows()
		require.Equal(t, []row{mainRow(2), subagentRow("a1", 2), foldRow, mainRow(2)}, rows)
		require.Equal(t, len(rows), branch.Counts["rows"])
		require.ElementsMatch(t, contextsOf(parent), contextsOf(branch), "the model says the same, and has seen the parent's text")
	}
}

func contextsOf(s rollout.State) (hashes []uint64) {
	for turn := range s.Turns() {
		hashes = append(hashes, turn.Context.Hash())
	}
	return hashes
}

func TestNoBranchPointWhileASubagentWorks(t *testing.T) {
	r := open(t)
	_, record, _, err := r.play("0", steadyWorkspace{}, Past{}, func(ask askFunc) {
		first := ask(call(`{}`), body(user("go")))
		sub := ask(call(`{"sub": 1}`), body(user("help")), named("a")...)
		history := []obj{user("go"), first, result(first, 0, "started")}
		second := ask(call(`{"wait": 1}`), body(history...))
		ask("helped", body(user("help"), sub, result(sub, 0, "ok")), named("a")...)
		ask("done", body(append(history, second, result(second, 0, "helped"))...))
	})
	require.NoError(t, err)
	require.Equal(t, []int{4}, pointsOf(record))
}

// notingWorkspace allows a branch everywhere, and counts how often it is recorded.
type notingWorkspace struct {
	steadyWorkspace
	notes *atomic.Int32
}

func (w notingWorkspace) Note(context.Context, string) (bool, error) {
	w.notes.Add(1)
	return true, nil
}

func TestWhereBranchPointsAre(t *testing.T) {
	// Each program has played one turn, and goes on from this history.
	type play func(r *rig, history []obj)
	goOn := func(r *rig, history []obj) { r.chat("done", history...) }
	for _, c := range []struct {
		name          string
		play          play
		points, notes int
	}{
		{"before the second turn", goOn, 1, 1},
		{"before and after a subagent without a name", func(r *rig, history []obj) {
			r.chat("helped", user("help"))
			goOn(r, history)
		}, 2, 2},
		{"not before a subagent with a name", func(r *rig, _ []obj) { r.ask("helped", body(user("help")), named("a")...) }, 0, 0},
		{"not before a compaction", func(r *rig, history []obj) { r.ask("notes", body(history...), compaction...) }, 0, 0},
		{"also before a reply that is then thrown away", func(r *rig, history []obj) {
			r.chat("bad", history...)
			goOn(r, history)
		}, 2, 2},
		{"not after a reply that was lost", func(r *rig, history []obj) {
			r.askAndLose("lost", body(user("title")), named("a")...)
			goOn(r, history)
		}, 0, 1},
		{"not while an earlier request is open", func(r *rig, history []obj) {
			title := r.start(body(user("title")), named("a")...)
			goOn(r, history)
			title.reply("a title")
		}, 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			workspace := notingWorkspace{notes: new(atomic.Int32)}
			r.session = r.gateway.OpenAt(t.Context(), r.model, agent.Expansion{Task: rollout.Task{ID: "task"}, Keep: true}, workspace, Past{})
			c.play(r, r.startWork())
			r.end()
			require.Len(t, pointsOf(r.session.Record()), c.points)
			require.EqualValues(t, c.notes, workspace.notes.Load(), "how often the workspace was recorded")
		})
	}
}

// withHelpers is a program whose main agent takes three turns. Subagents without names answer one question each,
// after its first turn and after its second.
func withHelpers(afterFirst, afterSecond []string) program {
	return func(ask askFunc) {
		history := []obj{user("go")}
		for _, questions := range [][]string{afterFirst, afterSecond} {
			reply := ask(call("{}"), body(history...))
			if reply == nil {
				return
			}
			for _, question := range questions {
				ask("about "+question, body(user(question)))
			}
			history = append(history, reply, result(reply, 0, "ok"))
		}
		ask("done", body(history...))
	}
}

func TestABranchWithSubagentsWithoutNames(t *testing.T) {
	r := open(t)
	parent, record, parentAnswers, err := r.play("0", steadyWorkspace{}, Past{}, withHelpers([]string{"part 1", "part 2"}, nil))
	require.NoError(t, err)
	require.Equal(t, []int{1, 2, 3, 4}, pointsOf(record))
	past := pastOf(parent, record, 3)

	t.Run("they ask in another order, and a third one follows", func(t *testing.T) {
		branch, _, answers, err := r.play("1", steadyWorkspace{}, past, withHelpers([]string{"part 2", "part 1"}, []string{"more"}))
		require.NoError(t, err)
		require.Equal(t, []string{parentAnswers[2], parentAnswers[1]}, answers[1:3])
		require.Zero(t, branch.Counts["inexact"])
		rows := finished{branch, rowsOfBranch(t, parent, branch, 3)}.rows()
		require.ElementsMatch(t, []row{mainRow(3), subagentRow("1", 1), subagentRow("2", 1), subagentRow("3", 1)}, rows)
	})
	t.Run("one of them is missing", func(t *testing.T) {
		_, _, _, err := r.play("1", steadyWorkspace{}, past, withHelpers([]string{"part 1"}, nil))
		require.ErrorContains(t, err, "without 1 of its earlier requests")
	})
	t.Run("the program ends after one of them", func(t *testing.T) {
		_, _, _, err := r.play("1", steadyWorkspace{}, past, func(ask askFunc) {
			ask("", body(user("go")))
			ask("", body(user("part 1")))
		})
		require.ErrorContains(t, err, "after 2 of 3 recorded replies")
	})
}

func TestASubagentOfTheParentGoesOnInTheBranch(t *testing.T) {
	programWith := func(name string) program {
		return func(ask askFunc) {
			first := ask(call("{}"), body(user("go")))
			help := ask("helped", body(user("help")), named(name)...)
			ask("done", body(user("go"), first, result(first, 0, "ok")))
			ask("helped again", body(user("help"), help, user("more")), named(name)...)
		}
	}
	r := open(t)
	parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, programWith("old"))
	require.NoError(t, err)
	branch, _, _, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 2), programWith("new"))
	require.NoError(t, err)
	rows := finished{branch, rowsOfBranch(t, parent, branch, 2)}.rows()
	require.Equal(t, []row{mainRow(2), subagentRow("old", 2)}, rows)
	require.Equal(t, 2, branch.Counts["rows"])
}

func TestABranchKeepsTheToolsOfItsParent(t *testing.T) {
	programIn := func(folder string) program {
		tools := []obj{{"function": obj{"name": "f", "description": "Runs in " + folder}}}
		return func(ask askFunc) {
			history := []obj{user("go")}
			for range 3 {
				reply := ask(call("{}"), with(body(history...), "tools", tools))
				history = append(history, reply, result(reply, 0, "ok"))
			}
		}
	}
	r := open(t)
	parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, programIn("/old"))
	require.NoError(t, err)
	branch, _, _, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 1), programIn("/new"))
	require.NoError(t, err)
	require.Equal(t, 3, branch.Len())
	for turn := range branch.Turns() {
		require.Equal(t, "Runs in /old", turn.Conversation.Tools[0].Description)
	}
}

// updatingPolicy is a policy whose weights change after the second id of each reply.
type updatingPolicy struct{ *scripted.Policy }

func (p updatingPolicy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	before := p.Calls()
	c, err := p.Policy.Generate(ctx, prompt, sp)
	version := func(n int64) rollout.PolicyVersion { return rollout.PolicyVersion(fmt.Sprint(n)) }
	c.Versions = []rollout.VersionSpan{{End: 2, Version: version(before)}, {Start: 2, End: len(c.Tokens), Version: version(before + 1)}}
	return c, err
}

func TestWeightsChangeWithinATurn(t *testing.T) {
	r := open(t)
	r.session = r.gateway.Open(t.Context(), r.model, agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: "0", Replies: updatingPolicy{r.policy}})
	first := r.chat("first", user("go"))
	r.willSay("second")
	status, _ := post(t.Context(), r.session, chatPath, body(user("go"), first, user("on")))
	require.Equal(t, http.StatusOK, status)
	f := r.end()
	require.Equal(t, []row{mainRow(2)}, f.rows())
	var got []string
	for _, span := range f.samples[0].Spans {
		if span.Kind == rollout.PieceGenerated {
			got = append(got, fmt.Sprintf("%s:%s", span.Version, scripted.Bytes{}.AppendBytes(nil, f.samples[0].TokenIDs[span.Start:][:2])))
		}
	}
	require.Equal(t, []string{"0:fi", "1:rs", "1:se", "2:co"}, got)
}

func TestABranchWithOtherNumbersIsCounted(t *testing.T) {
	for _, c := range []struct {
		name        string
		volatile    []string
		first, last string
		want        int
	}{
		{name: "the same texts", first: "3 failed in 1s", last: "two"},
		{name: "another number in an earlier turn", first: "0 failed in 1s", last: "two", want: 1},
		{name: "another number at the branch point", first: "3 failed in 1s", last: "two 2", want: 1},
		{name: "a time that may differ", volatile: []string{`in \d+s`}, first: "3 failed in 7s", last: "two"},
		{name: "another number beside that time", volatile: []string{`in \d+s`}, first: "0 failed in 7s", last: "two", want: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, setup{Volatile: c.volatile})
			parent, record, _, err := r.play("0", steadyWorkspace{}, Past{}, loop("3 failed in 1s", "two"))
			require.NoError(t, err)
			branch, _, _, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, 2), loop(c.first, c.last))
			require.NoError(t, err)
			require.Equal(t, c.want, branch.Counts["inexact"])
			require.Equal(t, "3 failed in 1s", branch.Messages.At(2).Content, "the model sees the parent's text")
		})
	}
}
