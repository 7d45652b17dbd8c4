package starts

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func taskOf(replies int) rollout.Task {
	return rollout.Task{ID: "t", Solved: &rollout.Solved{Messages: slices.Repeat([]rollout.Message{rollout.Assistant("a"), rollout.User("o")}, replies)}}
}

func resultOf(given, passed int) Result {
	return Result{given, slices.Concat(slices.Repeat([]float64{1}, passed), make([]float64, 8-passed))}
}

func TestTheStartMoves(t *testing.T) {
	for name, c := range map[string]struct {
		replies      int
		rule         Config
		passed, want []int
	}{
		"all succeed":                {32, Config{}, []int{8, 8, 8, 8, 8}, []int{28, 20, 4, 0, 0}},
		"five succeed":               {32, Config{}, []int{5, 5, 5, 5, 5, 5, 5, 5}, []int{28, 24, 20, 16, 12, 8, 4, 0}},
		"four succeed":               {32, Config{}, []int{4, 1, 4}, []int{28, 28, 28}},
		"none succeeds":              {32, Config{}, []int{0, 0, 0, 0}, []int{28, 30, 31, 31}},
		"a move went too far":        {32, Config{}, []int{8, 8, 0, 0, 8, 3, 3}, []int{28, 20, 4, 12, 16, 14, 14}},
		"the root is too hard":       {2, Config{}, []int{8, 0, 8}, []int{1, 0, 1}},
		"one reply":                  {1, Config{}, []int{0, 0}, []int{0, 0}},
		"the keys":                   {32, Config{Step: 10, Pass: 0.25}, []int{2, 1, 2, 2}, []int{22, 12, 12, 2}},
		"a step beyond the root":     {4, Config{Step: 10}, []int{5, 5}, []int{1, 0}},
		"a reward that is too small": {8, Config{SolvedAbove: new(1.0)}, []int{8, 8}, []int{7, 7}},
	} {
		m := Memory{}
		var got []int
		for i, passed := range c.passed {
			task, given := taskOf(c.replies), 0
			v := m.Begin(&task, c.rule)
			if task.Solved != nil {
				given = task.Solved.Turns
				require.Equal(t, i > 0, task.Solved.Proven, name)
			}
			got = append(got, given)
			v.Learn(resultOf(given, passed))
		}
		require.Equal(t, c.want, got, name)
	}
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
	twin.Learn(resultOf(28, 0))
	v, at := begin(32)
	require.Equal(t, 24, at.Turns, "the second group began before the move")
	v.Learn(resultOf(10, 0))
	_, at = begin(32)
	require.Equal(t, 10, at.Turns, "a fold came before any later start")
	_, at = begin(33)
	require.False(t, at.Proven, "the conversation is another one")
}
