package starts

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/dataset"
	"focus/rollout"
)

func taskOf(replies int) rollout.Task {
	return rollout.Task{ID: "t", Solved: &rollout.Solved{Messages: slices.Repeat([]rollout.Message{rollout.Assistant("a"), rollout.User("o")}, replies)}}
}

func resultOf(given, passed int) Result {
	return Result{Given: given, Rewards: slices.Concat(slices.Repeat([]float64{1}, passed), make([]float64, 8-passed))}
}

func TestTheStartMoves(t *testing.T) {
	for _, c := range []struct {
		name         string
		replies      int
		rule         Config
		passed, want []int
	}{
		{"all succeed", 32, Config{}, []int{8, 8, 8, 8, 8}, []int{28, 20, 4, 0, 0}},
		{"five succeed", 32, Config{}, []int{5, 5, 5, 5, 5, 5, 5, 5}, []int{28, 24, 20, 16, 12, 8, 4, 0}},
		{"four succeed", 32, Config{}, []int{4, 1, 4}, []int{28, 28, 28}},
		{"none succeeds", 32, Config{}, []int{0, 0, 0, 0}, []int{28, 30, 31, 31}},
		{"a move went too far", 32, Config{}, []int{8, 8, 0, 0, 8, 3, 3}, []int{28, 20, 4, 12, 16, 14, 14}},
		{"the root is too hard", 2, Config{}, []int{8, 0, 8}, []int{1, 0, 1}},
		{"one reply", 1, Config{}, []int{0, 0}, []int{0, 0}},
		{"a short conversation", 9, Config{}, []int{5, 5}, []int{7, 5}},
		{"not all succeed after a long move", 64, Config{}, []int{8, 7, 7}, []int{56, 40, 32}},
		{"the keys", 32, Config{Step: 10, Pass: 0.25}, []int{2, 1, 2, 2}, []int{22, 12, 12, 2}},
		{"a step beyond the root", 4, Config{Step: 10}, []int{5, 5}, []int{1, 0}},
		{"a reward that is too small", 8, Config{SolvedAbove: new(1.0)}, []int{8, 8}, []int{7, 7}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := Memory{}
			var got []int
			for i, passed := range c.passed {
				task, given := taskOf(c.replies), 0
				v := m.Begin(&task, c.rule)
				if task.Solved != nil {
					given = task.Solved.Turns
					require.Equal(t, i > 0, task.Solved.Proven)
				}
				got = append(got, given)
				v.Learn(resultOf(given, passed))
			}
			require.Equal(t, c.want, got)
		})
	}
}

func TestSevenOf25AreTheShareOf28Percent(t *testing.T) {
	task := taskOf(32)
	v := Memory{}.Begin(&task, Config{Pass: 0.28})
	require.True(t, v.Learn(Result{Given: 28, Rewards: slices.Concat(slices.Repeat([]float64{1}, 7), make([]float64, 18))}))
}

func TestGroupsThatSayNothing(t *testing.T) {
	m := Memory{}
	begin := func(replies int) (Visit, rollout.Solved) {
		task := taskOf(replies)
		return m.Begin(&task, Config{}), *task.Solved
	}
	first, _ := begin(32)
	twin, _ := begin(32)
	require.False(t, first.Learn(resultOf(0, 8)), "it was not reproduced")
	require.False(t, first.Learn(Result{Given: 28}), "it has no reward")
	require.Empty(t, m)
	first.Learn(resultOf(28, 5))
	require.True(t, twin.Learn(resultOf(28, 0)), "the next visit has another start than the twin")
	v, at := begin(32)
	require.Equal(t, 24, at.Turns, "the second group began before the move")
	v.Learn(resultOf(10, 0))
	_, at = begin(32)
	require.Equal(t, 10, at.Turns, "a fold came before any later start")
	_, at = begin(33)
	require.False(t, at.Proven, "the conversation is another one")
}

// play visits a task, lets so many of 8 rollouts succeed, and returns the given turns.
func play(m Memory, task rollout.Task, passed func(given int) int) (given int, moved bool) {
	v := m.Begin(&task, Config{})
	if task.Solved != nil {
		given = task.Solved.Turns
	}
	return given, v.Learn(resultOf(given, passed(given)))
}

// restored returns a memory as a training has it after it was restored from its state.
func restored(t require.TestingT, m Memory) (out Memory) {
	state, err := json.Marshal(m)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(state, &out))
	require.NoError(t, out.Check())
	return out
}

func TestTheStartFollowsTheResults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replies := rapid.IntRange(2, 40).Draw(t, "replies")
		m := Memory{}
		for _, passed := range rapid.SliceOfN(rapid.IntRange(0, 8), 1, 12).Draw(t, "passed") {
			given, moved := play(m, taskOf(replies), func(int) int { return passed })
			next, _ := play(restored(t, m), taskOf(replies), func(int) int { return 0 })

			require.True(t, next >= 0 && next < replies, "the policy writes at least one reply: %d", next)
			require.Equal(t, next != given, moved)
			require.Equal(t, passed >= 5 && given > 0, next < given, "from %d to %d", given, next)
			require.Equal(t, passed == 0 && given < replies-1, next > given, "from %d to %d", given, next)
		}
	})
}

// The policy always succeeds if it gets at least so many turns, and never with fewer.
func TestTheStartFindsWhereThePolicyBeginsToSucceed(t *testing.T) {
	const replies = 32
	for needed := range replies {
		m := Memory{}
		for visit := range 20 {
			given, _ := play(m, taskOf(replies), func(given int) int {
				if given >= needed {
					return 8
				}
				return 0
			})
			if visit >= 14 {
				require.InDelta(t, needed, given, 3, "visit %d", visit)
			}
		}
	}
}

func TestTheRepliesOfThePromptAreNoTurns(t *testing.T) {
	prompt := []rollout.Message{rollout.User("example"), rollout.Assistant("its answer"), rollout.User("task")}
	turns := []rollout.Message{rollout.Assistant("1"), rollout.User("o"), rollout.Assistant("2"), rollout.User("o"), rollout.Assistant("3")}
	for _, c := range []struct {
		name     string
		messages []rollout.Message
		want     int
	}{
		{"the conversation begins with the prompt", slices.Concat(prompt, turns), 2},
		{"it begins with the first reply", turns, 2},
		{"it is empty", nil, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			given, _ := play(Memory{}, rollout.Task{Messages: prompt, Solved: &rollout.Solved{Messages: c.messages}}, func(int) int { return 0 })
			require.Equal(t, c.want, given)
		})
	}
}

func TestWhatAStartBelongsTo(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*rollout.Task)
		want   int
	}{
		{"a later epoch", func(task *rollout.Task) { task.Draw = 3 }, 20},
		{"another row of the file", func(task *rollout.Task) { task.Index = 3 }, 20},
		{"another id", func(task *rollout.Task) { task.ID = "u" }, 28},
		{"another source", func(task *rollout.Task) { task.Source = "b" }, 28},
		{"another observation", func(task *rollout.Task) { task.Solved.Messages[63].Content = "p" }, 28},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := Memory{}
			task := taskOf(32)
			allPass := func(int) int { return 8 }
			play(m, task, allPass)
			require.Zero(t, task.Solved.Turns, "all plays of a task share its conversation")
			c.change(&task)
			given, _ := play(m, task, allPass)
			require.Equal(t, c.want, given)
		})
	}
}

func TestAStartIsFoundAfterARestoreIfItsIDIsNotUTF8(t *testing.T) {
	task := taskOf(32)
	task.ID = "\xff"
	m := Memory{}
	allPass := func(int) int { return 8 }
	play(m, task, allPass)
	given, _ := play(restored(t, m), task, allPass)
	require.Equal(t, 20, given)
}

func TestTasksWithoutAStartAreNotRemembered(t *testing.T) {
	m := Memory{}
	for _, task := range []rollout.Task{{ID: "no conversation"}, taskOf(1)} {
		given, moved := play(m, task, func(int) int { return 0 })
		require.Zero(t, given)
		require.False(t, moved)
	}
	require.Empty(t, m)
}

func TestEachRolloutFromTheStartCountsOnce(t *testing.T) {
	var r Result
	for _, s := range []dataset.Sample{
		{Kind: dataset.KindTask, Reward: new(0.25)},
		{Kind: dataset.KindFold, Reward: new(0.25)},
		{Kind: dataset.KindTask, Reward: new(0.25), IsLastRow: true},
		{Kind: dataset.KindFold, Reward: new(0.0), IsLastRow: true},
		{Kind: dataset.KindTask, IsLastRow: true},
		{Kind: dataset.KindProbe, Reward: new(1.0), IsLastRow: true},
		{Kind: dataset.KindTask, Reward: new(1.0), IsLastRow: true, Info: dataset.Info{RewoundTo: new(0)}},
	} {
		s.GivenTurns = 3
		r = r.With(&s, Config{})
	}
	require.Equal(t, Result{Given: 3, Rewards: []float64{0.25, 0}}, r)
}

func TestADamagedMemoryIsRefused(t *testing.T) {
	const most = 1 << 30
	require.NoError(t, Memory{"a": {0, -most}, "b": {most, most}}.Check())
	for _, entry := range [][2]int{{-1, 1}, {most + 1, 1}, {1, most + 1}, {1, -most - 1}} {
		require.ErrorContains(t, Memory{"a": entry}.Check(), `the start of "a"`, "%v", entry)
	}
}
