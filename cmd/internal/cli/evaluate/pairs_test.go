package evaluate

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/fault/notice"
	"focus/internal/task/taskcontent"
)

// withTruths gives each task a content.
func withTruths(all []Task, truths ...int) []Task {
	for i, truth := range truths {
		all[i].Content = taskcontent.Of(taskcontent.Task{Truth: fmt.Sprint(truth)})
	}
	return all
}

func TestOneCommandComparesItsModelsWhateverResetWrites(t *testing.T) {
	playedOn := func(day string) Result {
		all := tasks(0, 2, 4)
		for i := range all {
			prompt := gjson.Parse(`[{"role":"user","content":"It is ` + day + `."}]`).Array()
			all[i].Content = taskcontent.Of(taskcontent.Task{Seed: new(int64(i)), Prompt: prompt})
		}
		r := New(day, all)
		r.PlayedNow = true
		return r
	}
	first, second := playedOn("Monday"), playedOn("Tuesday")
	second.compare(&first)
	require.Equal(t, 3, second.Difference.Problems)
	first.PlayedNow = false
	second.compare(&first)
	require.Equal(t, 3, second.Unequal)
}

func TestOnlyTasksWithEqualContentAreCompared(t *testing.T) {
	renamed := func(all []Task) []Task {
		for i := range all {
			all[i].Problem += " with another system prompt"
		}
		return all
	}
	base := withTruths(tasks(0, 2, 4), 7, 8, 9)
	for _, c := range []struct {
		name              string
		before, now       []Task
		problems, unequal int
		value             float64
	}{
		{"another ground truth", base, withTruths(tasks(4, 4, 0), 7, 8, 1), 2, 1, (1 + 0.5) / 2},
		{"another system prompt", base, renamed(withTruths(tasks(4, 4, 0), 7, 8, 9)), 3, 0, (1 + 0.5 - 1) / 3},
		{"a result without contents", tasks(0, 2, 4), withTruths(tasks(4, 4, 0), 7, 8, 9), 3, 0, (1 + 0.5 - 1) / 3},
	} {
		r := Report{Results: []Result{New("base", c.before), New("now", c.now)}}
		var warnings notice.Channel
		r.Compare(&warnings)
		now := r.Results[1]
		require.Equal(t, []int{c.problems, c.unequal}, []int{now.Difference.Problems, now.Unequal}, c.name)
		require.InDelta(t, c.value, now.Difference.Value, 1e-12, c.name)
		require.Len(t, warnings.Texts(), 2*c.unequal, c.name)
	}
}
