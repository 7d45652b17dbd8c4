package export

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

// epochs returns a run of three tasks in five epochs, with a shard for each group and many equal rewards.
func epochs(t *testing.T, edit func(group int, tree *dataset.Tree), agents ...string) *dataset.Run {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, viewtest.Run{
		ID: "0123456789", Tasks: 15, Size: 5, ShardBytes: 1, Agents: agents,
		// Each play of a task has another opening, as if reset wrote the date.
		Text: func(group, _ int) [4]string {
			return [4]string{fmt.Sprint("Add on day ", group), "I add.", "3", "It is 3."}
		},
		Reward: func(group, member int) float64 { return float64((group*7+member*3)%11 - 5) },
		Edit: func(group int, tree *dataset.Tree) {
			tree.Task.ID = rollout.TaskID(fmt.Sprint("task-", group%3))
			edit(group, tree)
		},
	}.Write(dir))
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	require.Len(t, run.Manifest.Pairs(), 15)
	return run
}

func TestTasksWithOneIDAndAnotherGroundTruthAreChosenApart(t *testing.T) {
	run := epochs(t, func(group int, tree *dataset.Tree) { tree.Task.Truth = fmt.Append(nil, min(1, group/3)) })
	chosen, err := Choose(run, Choice{PerTask: 1})
	require.NoError(t, err)
	require.Equal(t, 6, chosen.Rollouts, "each of three ids has two ground truths")
}

// bestRows sorts all rows of each task and agent, and returns the first ones.
func bestRows(t *testing.T, run *dataset.Run, most int) (best []*dataset.Sample) {
	t.Helper()
	tasks := map[string][]*dataset.Sample{}
	for s, err := range run.Samples() {
		require.NoError(t, err)
		tasks[string(s.TaskID)+s.Agent] = append(tasks[string(s.TaskID)+s.Agent], s)
	}
	for _, rows := range tasks {
		slices.SortFunc(rows, func(a, b *dataset.Sample) int {
			return cmp.Or(cmp.Compare(*b.Reward, *a.Reward), cmp.Compare(a.RolloutID, b.RolloutID))
		})
		best = append(best, rows[:min(len(rows), cmp.Or(most, len(rows)))]...)
	}
	return best
}

func TestTheBestOfATaskAreChosenAcrossShards(t *testing.T) {
	scoreAgents := func(group int, tree *dataset.Tree) {
		for i := 1; i < len(tree.Nodes); i++ {
			end := &tree.Nodes[i]
			for turn := range end.State.Turns() {
				turn.Conversation = &rollout.Conversation{Name: cmp.Or(turn.Agent, "x"), Messages: end.State.Messages}
			}
			scores := rollout.AgentScores{"x": new(float64((group + 2*i) % 7)), "o": new(float64((5*group + i) % 9))}
			end.State.Parts = []rollout.Part{{Name: "game", Weight: 1, Value: new(0.5), Agents: scores}}
			end.Agents = map[string]dataset.AgentCredit{}
		}
	}
	for name, run := range map[string]*dataset.Run{
		"one reward":       epochs(t, func(int, *dataset.Tree) {}),
		"scores of agents": epochs(t, scoreAgents, "o"),
	} {
		for _, most := range []int{0, 1, 2, 7, 100} {
			var want, got []dataset.Sample
			rollouts := map[rollout.RolloutID]bool{}
			for _, s := range bestRows(t, run, most) {
				want = append(want, dataset.Sample{RolloutID: s.RolloutID, Agent: s.Agent})
				rollouts[s.RolloutID] = true
			}
			chosen, err := Choose(run, Choice{PerTask: most})
			require.NoError(t, err)
			for e, err := range chosen.examples() {
				require.NoError(t, err)
				got = append(got, dataset.Sample{RolloutID: e.RolloutID, Agent: e.Agent})
			}
			require.ElementsMatch(t, want, got, "%s, at most %d", name, most)
			require.Equal(t, len(rollouts), chosen.Rollouts, "%s, at most %d", name, most)
		}
	}
}

func TestAStoppedRolloutIsUnfinished(t *testing.T) {
	run := epochs(t, func(_ int, tree *dataset.Tree) { tree.Nodes[1].State.Stop = rollout.StopLot })
	chosen, err := Choose(run, Choice{Truncated: true})
	require.NoError(t, err)
	require.Equal(t, 15, chosen.Unfinished)
	require.Equal(t, 60, chosen.Rollouts)
}

func TestWhichSideWins(t *testing.T) {
	first := rank{scored: true, reward: -1, id: "b", place: 1}
	require.True(t, first.beats(rank{id: "a"}), "a rollout without a reward comes last")
	require.False(t, rank{scored: true, reward: -1, id: "b", place: 2}.beats(first), "of an id that comes twice, the first stays")
}
