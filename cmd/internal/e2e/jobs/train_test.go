package jobs

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
)

// examples/train/train.py gives each round the next tasks, and measures on
// held-out tasks. The rounds must not repeat each other, and training must not see the
// problems of the measurement.
func TestTrainingTasks(t *testing.T) {
	const job = repository + "/examples/train/job.yaml"
	tasks := func(sets ...string) (ids, problems []string) {
		args := []string{"tasks", job, "--jsonl"}
		for _, set := range sets {
			args = append(args, "--set", set)
		}
		code, out, errs := focus(t, args...)
		require.Equal(t, cmd.ExitDone, code, errs)
		for line := range strings.Lines(out) {
			var task struct {
				ID     string
				Prompt json.RawMessage
			}
			require.NoError(t, json.Unmarshal([]byte(line), &task))
			ids, problems = append(ids, task.ID), append(problems, string(task.Prompt))
		}
		return ids, problems
	}
	first, _ := tasks("tasks.offset=0")
	second, _ := tasks("tasks.offset=64")
	require.Len(t, first, 64)
	for _, id := range second {
		require.NotContains(t, first, id)
	}
	_, training := tasks("tasks.count=500")
	_, heldOut := tasks("tasks.count=500", "env.split=heldout")
	for _, problem := range heldOut {
		require.NotContains(t, training, problem)
	}
}
