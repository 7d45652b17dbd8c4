package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
)

// onePrompt gives all tasks the same prompt, so that those with the same id are equal.
func onePrompt(int, int) [4]string { return [4]string{"Add.", "I add.", "3", "It is 3."} }

// One task id comes in two sources and two epochs.
func TestPagesOfAMixture(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{
		ID: "0123456789", Tasks: 4, Size: 2, Text: onePrompt,
		Reward: func(task, _ int) float64 { return float64(task) },
		Edit: func(task int, tree *dataset.Tree) {
			tree.Task.ID = "a"
			tree.Task.Source = []string{"math", "<code>"}[task/2]
			tree.Task.Draw = task % 2
			tree.Nodes[1].State.Truncated = task == 1
		},
	})}})
	means := map[taskKey]float64{}
	for key, tasks := range scoredTasks(target{snapshot: whole(t, s, 0)}) {
		require.Len(t, tasks, 1)
		means[key] = *tasks[0].Mean
	}
	require.Equal(t, map[taskKey]float64{{source: "math", task: "a"}: 0.5, {source: "<code>", task: "a"}: 2.5}, means)
	_, page := get(t, s, "/01234567/?show=rollouts&q=source:math+draw:1+is:cut")
	require.Regexp(t, `>&lt;code&gt;</a>.*>2.500<.*>math</a>.*>0.500<`, page)
	for _, want := range []string{"in 4 groups", ">1 rollout<", ">epoch 2<", ">truncated</span>"} {
		require.Contains(t, page, want)
	}
}
