package python

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestRanksGetEquallyManyGroupsAndKeepThem(t *testing.T) {
	t.Parallel()
	job := New(Config{})
	job.Trainer = []byte(`{"ranks": 2}`)
	h := job.hostOf("reward", "object:score")
	h.slots = []*slot{{number: 0}, {number: 1}}
	ranksOf := func(indexes ...int) (ranks []int) {
		for _, index := range indexes {
			ranks = append(ranks, h.rankOf(rollout.Task{ID: "twice", Index: index}).number)
		}
		return ranks
	}
	require.Equal(t, []int{0, 1, 1, 0, 1, 0}, ranksOf(8, 2, 2, 6, 4, 8))

	for index := range recentTasks {
		ranksOf(100 + index)
	}
	require.Equal(t, []int{1, 0}, ranksOf(2, 8))
}
