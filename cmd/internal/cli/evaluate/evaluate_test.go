package evaluate

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/fault/notice"
)

// tasks has one task for each number of solved rollouts out of four.
func tasks(solved ...int) []Task {
	out := make([]Task, len(solved))
	for i, n := range solved {
		out[i] = Task{ID: fmt.Sprint(i), Problem: fmt.Sprint(i), Scored: 4, Solved: n, Reward: float64(n)}
	}
	return out
}

func TestSuccessOfIndependentRollouts(t *testing.T) {
	var all []Task
	for i := range 100 {
		one := Task{Problem: fmt.Sprint(i)}
		one.Add(&dataset.Entry{Scored: true, Reward: float64(i % 5 / 4)}, 0.5) // one in five is solved
		all = append(all, one)
	}
	r := New("m", all)
	require.InDelta(t, 0.2, r.Success.Value, 1e-12)
	require.InDelta(t, math.Sqrt(0.2*0.8/99), *r.Success.StdErr, 1e-12, "that of a binomial")
	require.Equal(t, []int{100, 100}, []int{r.Problems, r.Scored})
	require.Empty(t, r.PassAt)
}

func TestPassAtCountsTheShortTasksOfASearch(t *testing.T) {
	all := []Task{{Problem: "hard", Scored: 2, Searched: true}, {Problem: "endless", Unfinished: true, Searched: true}}
	for i := range 8 {
		all = append(all, Task{Problem: fmt.Sprint(i), Scored: 1, Solved: 1, Searched: true})
	}
	require.InDelta(t, 0.8, New("m", all).PassAt[0].Value, 1e-12)
	all = append(all, Task{Problem: "given up", Scored: 1, Searched: true}, Task{Problem: "failed", Scored: 1, Searched: true, HasUnscored: true})
	require.InDelta(t, 8.0/11, New("m", all).PassAt[0].Value, 1e-12)
}

// If tasks repeat their problems, more of them do not make the result more certain.
func TestRepeatedProblemsCountOnce(t *testing.T) {
	few := New("m", tasks(0, 1, 4, 4))
	var often []Task
	for range 25 {
		often = append(often, tasks(0, 1, 4, 4)...)
	}
	many := New("m", often)
	require.Equal(t, 4, many.Problems)
	require.Equal(t, 400, many.Scored)
	require.InDelta(t, few.Success.Value, many.Success.Value, 1e-12)
	require.InDelta(t, *few.Success.StdErr, *many.Success.StdErr, 1e-12)
	require.Nil(t, New("m", tasks(2)).Success.StdErr, "one problem says nothing about others")
}

func TestPassAt(t *testing.T) {
	r := New("m", tasks(0, 1, 2, 4))
	require.Equal(t, []int{2, 4}, []int{r.PassAt[0].K, r.PassAt[1].K})
	require.InDelta(t, (0+3/6.0+5/6.0+1)/4, r.PassAt[0].Value, 1e-12)
	require.InDelta(t, 3/4.0, r.PassAt[1].Value, 1e-12)
}

// A rollout without a reward is left out; it is not a failure of the model.
func TestTasksWithoutRewardAreLeftOut(t *testing.T) {
	r := New("m", append(tasks(4, 4), Task{ID: "broken", Problem: "broken", Difficulty: "hard"}))
	require.Equal(t, 1.0, r.Success.Value)
	require.Equal(t, 2, r.Problems)
	require.Empty(t, r.Levels)
}

// A model whose rollouts all failed has no success, which is not 0 %.
func TestNoRewardsAreNotZeroSuccess(t *testing.T) {
	r := New("m", []Task{{ID: "broken", Problem: "broken"}})
	b, err := json.Marshal(r)
	require.NoError(t, err)
	require.Contains(t, string(b), `"success":null,"mean_reward":null`)
	var text strings.Builder
	require.NoError(t, Report{Results: []Result{r}}.WriteText(&text))
	require.Contains(t, text.String(), "no rewards")
	require.NotContains(t, text.String(), "0.0")
}

func TestDifferenceIsOverCommonProblems(t *testing.T) {
	base, now := New("base", tasks(0, 2, 4, 0)), New("now", tasks(2, 4, 4))
	now.compare(&base)
	require.Equal(t, 3, now.Difference.Problems)
	require.InDelta(t, (0.5+0.5+0)/3, now.Difference.Value, 1e-12)
	require.InDelta(t, math.Sqrt(1/12.0/3), *now.Difference.StdErr, 1e-12)

	// With the same problems it is the difference of the two printed shares, also if some repeat.
	base, now = New("base", append(tasks(0, 2), tasks(0)...)), New("now", append(tasks(4, 2), tasks(4)...))
	now.compare(&base)
	require.InDelta(t, now.Success.Value-base.Success.Value, now.Difference.Value, 1e-12)

	more := New("more", tasks(4, 2, 1))
	some := Report{Results: []Result{base, more}}
	var ofSome, ofOthers notice.Channel
	some.Compare(&ofSome)
	require.Equal(t, []string{"more has 3 problems and base has 2. The difference compares the 2 that both have"}, ofSome.Texts())

	others := New("others", []Task{{Problem: "x", Scored: 1}})
	r := Report{Results: []Result{others, now, now}}
	r.Compare(&ofOthers)
	require.Nil(t, r.Results[1].Difference)
	require.Equal(t, []string{"now has no problem in common with others, so there is no difference"}, ofOthers.Texts())
}

func TestText(t *testing.T) {
	all := tasks(1, 2, 3, 4)
	for i := range all {
		all[i].Difficulty = []string{"9 steps", "10 steps"}[i%2]
	}
	best := tasks(4, 4, 4, 4)
	for i := range all {
		best[i].Difficulty = all[i].Difficulty
	}
	base, now := New("base", all), New("now", best)
	now.compare(&base)
	var b strings.Builder
	require.NoError(t, Report{Played: "4 tasks of f", Above: 0.5, Results: []Result{base, now}}.WriteText(&b))
	require.Equal(t, `4 tasks of f. Solved: reward above 0.5. ± is the standard error over problems.

model  solved         problems  rollouts  difference to base  pass@2         pass@4         mean reward
base   62.5 % ± 16.1  4         16                            83.3 % ± 11.8  100.0 % ± 0.0  0.625
now    100.0 % ± 0.0  4         16        +37.5 ± 16.1        100.0 % ± 0.0  100.0 % ± 0.0  1.000

difficulty  problems  base           now
9 steps     2         50.0 % ± 25.0  100.0 % ± 0.0
10 steps    2         75.0 % ± 25.0  100.0 % ± 0.0
`, b.String())
}
