package starts

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/rollout"
)

// exported returns a row of focus export whose conversation is one reply. more has further fields.
func exported(task, reply, more string) string {
	return fmt.Sprintf(`{"task_id": %q, "messages": [{"role": "user", "content": "Q"}, {"role": "assistant", "content": %q}]%s}`, task, reply, more)
}

func writeExport(t *testing.T, rows ...string) string {
	path := filepath.Join(t.TempDir(), "export.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(strings.Join(rows, "\n")), 0o600))
	return path
}

// lastReply returns the end of the conversation that was found for a task, or "".
func lastReply(t *testing.T, e *Earlier, task rollout.TaskID) string {
	solved, err := e.Of(task)
	require.NoError(t, err)
	if solved == nil {
		return ""
	}
	require.False(t, solved.Proven, "it has not been played in this job")
	return solved.Messages[len(solved.Messages)-1].Content
}

func TestWhichRowOfAnExportIsTaken(t *testing.T) {
	const one, less, half = `, "reward": 1`, `, "reward": 0.75`, `, "reward": 0.5`
	row := func(reply, more string) string { return exported("t", reply, more) }
	for _, c := range []struct {
		name, source string
		rows         []string
		want         string
	}{
		{"the higher reward", "", []string{row("a", less), row("longer", one)}, "longer"},
		{"no notes", "", []string{row("a", `, "kind": "fold"`), row("longer", `, "kind": "task"`)}, "longer"},
		{"no beginning of a rollout", "", []string{
			row("a", `, "rollout_id": "r", "completion": []`),
			strings.Replace(row("a", `, "rollout_id": "r", "completion": []`), "}]", `}, {"role": "user", "content": "Q"}, {"role": "assistant", "content": "end"}]`, 1),
		}, "end"},
		{"then the shorter text", "", []string{row("aa", one), row("b", one)}, "b"},
		{"then the first in the alphabet", "", []string{row("a", one), row("b", one)}, "a"},
		{"the threshold is no success", "", []string{row("a", half)}, ""},
		{"a rollout without a reward", "", []string{row("a", `, "reward": null`)}, ""},
		{"a file without rewards", "", []string{row("a", "")}, "a"},
		{"not a subagent", "", []string{row("a", one+`, "agent": "helper"`), row("main", less)}, "main"},
		{"not messages that cannot be read", "", []string{`{"task_id": "t", "messages": [{"role": "?"}], "reward": 1}`, row("a", less)}, "a"},
		{"the source of this name", "x", []string{row("y", one+`, "source": "y"`), row("x", less+`, "source": "x"`)}, "x"},
		{"no other source, if this one has failed", "x", []string{row("y", one+`, "source": "y"`), row("x", half+`, "source": "x"`)}, ""},
		{"any source, if none has this name", "z", []string{row("y", one+`, "source": "y"`), row("x", less+`, "source": "x"`)}, "y"},
	} {
		t.Run(c.name, func(t *testing.T) {
			rows := append(c.rows, exported("other", "o", one+`, "source": "x"`), exported("other", "o", one))
			var hashes []string
			for range 2 {
				e, err := Open(t.Context(), Config{From: writeExport(t, rows...)}, c.source)
				require.NoError(t, err)
				require.Equal(t, c.want, lastReply(t, e, "t"))
				hashes = append(hashes, e.Hash())
				slices.Reverse(rows)
			}
			require.Equal(t, hashes[0], hashes[1], "the order of the rows does not matter")
		})
	}
}

func TestTheHashChangesWithEachConversation(t *testing.T) {
	seen := map[string]bool{}
	for _, rows := range [][]string{
		{exported("t", "a", ""), exported("u", "a", "")},
		{exported("t", "b", ""), exported("u", "a", "")},
		{exported("t", "a", ""), exported("u", "b", "")},
		{exported("t", "a", ""), exported("v", "a", "")},
	} {
		e, err := Open(t.Context(), Config{From: writeExport(t, rows...)}, "")
		require.NoError(t, err)
		require.NotContains(t, seen, e.Hash(), "%v", rows)
		seen[e.Hash()] = true
	}
}

// played is a turn of an earlier run. Each turn is a row of its own.
type played struct {
	reply, agent string
	// unused says why an agent program did not use the reply.
	unused string
	// contextVersion is above 0 after a fold.
	contextVersion int
}

// earlierRollout is the only rollout of a group. A nil reward means that it has none.
type earlierRollout struct {
	task   rollout.TaskID
	source string
	reward *float64
	probe  bool
	turns  []played
}

func writeRun(t *testing.T, rollouts ...earlierRollout) string {
	dir := t.TempDir()
	w, err := dataset.Create(dataset.Config{Dir: dir, Metadata: dataset.Metadata{RunID: "earlier"}})
	require.NoError(t, err)
	for i, r := range rollouts {
		task := rollout.Task{ID: r.task, Source: r.source}
		s := rollout.NewState(task, nil, nil, nil)
		for k, p := range r.turns {
			turn := rollout.NewTurn(rollout.NewTokens(rollout.TokenID(k)), rollout.Completion{Tokens: []rollout.TokenID{9}, Logprobs: []float32{-1}, Finish: rollout.FinishStop, Exact: true})
			turn.Agent, turn.ContextVersion = p.agent, p.contextVersion
			turn.Conversation = &rollout.Conversation{Messages: rollout.List[rollout.Message]{}.Append(rollout.User("Q"), rollout.Assistant(p.reply))}
			turn.Conversation.Unused = p.unused
			turn.Transition = &rollout.Transition{}
			if k == len(r.turns)-1 {
				turn.Transition = &rollout.Transition{Done: true, Stop: rollout.StopAnswered, Outcome: r.reward}
			}
			s = s.WithTurn(turn)
		}
		id := fmt.Sprint(i)
		rows, err := dataset.Build(dataset.Tree{ID: rollout.TreeID(id), Group: rollout.GroupID(id), Task: task, Nodes: []dataset.Checkpoint{
			{Parent: dataset.NoParent}, {State: s, Rollout: rollout.RolloutID(id), Probe: r.probe},
		}})
		require.NoError(t, err)
		require.NoError(t, w.Write(rows))
	}
	require.NoError(t, w.Close())
	return dir
}

func TestWhichRowOfARunIsTaken(t *testing.T) {
	one := new(1.0)
	cases := []struct {
		earlierRollout
		want string
	}{
		{earlierRollout{task: "folded", reward: one, turns: []played{{reply: "a"}, {reply: "b", contextVersion: 1}}}, ""},
		{earlierRollout{task: "solved", reward: one, turns: []played{{reply: "a"}}}, "a"},
		{earlierRollout{task: "no reward", turns: []played{{reply: "a"}}}, ""},
		{earlierRollout{task: "failed", reward: new(0.5), turns: []played{{reply: "a"}}}, ""},
		{earlierRollout{task: "two rows", reward: one, turns: []played{{reply: "a"}, {reply: "the last"}}}, "the last"},
		{earlierRollout{task: "a probe", reward: one, probe: true, turns: []played{{reply: "a"}}}, ""},
		{earlierRollout{task: "a subagent ends last", reward: one, turns: []played{{reply: "main"}, {reply: "a", agent: "helper"}}}, "main"},
		{earlierRollout{task: "an unused reply", reward: one, turns: []played{{reply: "used"}, {reply: "a", unused: "superseded"}, {reply: "b", agent: "helper"}}}, "used"},
		{earlierRollout{task: "a fold before the last row", reward: one, turns: []played{{reply: "a"}, {reply: "b", contextVersion: 1}, {reply: "c", agent: "helper"}}}, ""},
		{earlierRollout{task: "another source", source: "b", reward: one, turns: []played{{reply: "a"}}}, ""},
	}
	var rollouts []earlierRollout
	for _, c := range cases {
		rollouts = append(rollouts, c.earlierRollout)
	}
	dir := writeRun(t, rollouts...)
	e, err := Open(t.Context(), Config{From: dir}, "")
	require.NoError(t, err)
	for _, c := range cases {
		t.Run(string(c.task), func(t *testing.T) { require.Equal(t, c.want, lastReply(t, e, c.task)) })
	}

	stopped, stop := context.WithCancel(t.Context())
	stop()
	_, err = Open(stopped, Config{From: dir}, "")
	require.ErrorIs(t, err, context.Canceled)
}

func TestWhatIsNoEarlierRun(t *testing.T) {
	for _, c := range []struct {
		name   string
		config Config
		want   string
	}{
		{"no such path", Config{From: filepath.Join(t.TempDir(), "none")}, "no such file"},
		{"a folder without a run", Config{From: t.TempDir()}, "manifest"},
		{"no messages", Config{From: writeExport(t, exported("t", "a", ""), `{"task_id": "u"}`)}, "row 2 of"},
		{"no id", Config{From: writeExport(t, `{"messages": []}`)}, "lacks task_id or messages"},
		{"no success", Config{From: writeExport(t, exported("t", "a", `, "reward": 1`)), SolvedAbove: new(1.0)}, "no rollout with a reward above 1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Open(t.Context(), c.config, "")
			require.ErrorContains(t, err, "tasks.start.from: ")
			require.ErrorContains(t, err, c.want)
		})
	}
}
