package jobs

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

func TestInspectDrawsTheTreeOfATask(t *testing.T) {
	dir := newDir(t)
	ran(t, repository+"/examples/search/tree-grpo.yaml", "--out", dir, "--set", "tasks.count=2", "--set", "credit={kind: td}")
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	var s *dataset.Sample
	for s, err = range run.Samples() {
		require.NoError(t, err)
		break
	}
	code, byTask, errs := focus(t, "inspect", dir, "--tree", string(s.TaskID))
	require.Equal(t, cmd.ExitDone, code, errs)
	code, byTree, errs := focus(t, "inspect", dir, "--tree", string(s.TreeID)[:10])
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Equal(t, byTask, byTree)
	for _, want := range []string{
		"tree " + string(s.TreeID) + " of task " + string(s.TaskID), "strategy tree-grpo, estimator tree.td{loo}",
		"#0  V ", "├─ #1", "by roots, pass 0", "by random, pass 1", ", reward ", "  A ", "  w ", "rollout " + string(s.RolloutID)[:8],
	} {
		require.Contains(t, byTask, want)
	}
	require.NotContains(t, byTask, "\x1b", "this is no terminal")
	code, all, errs := focus(t, "inspect", dir, "--tree", string(s.TaskID), "--all")
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Greater(t, strings.Count(all, "\n"), strings.Count(byTask, "\n"))

	code, text, errs := focus(t, "inspect", dir, "--tree", string(s.TaskID), "--json")
	require.Equal(t, cmd.ExitDone, code, errs)
	var v dataset.TreeView
	require.NoError(t, json.Unmarshal([]byte(text), &v))
	require.Equal(t, s.TreeID, v.Tree)
	require.NotEmpty(t, v.Nodes)

	for _, args := range [][]string{{"--tree", "nothing"}, {"--tree", string(s.TaskID), "3fa1"}} {
		code, _, errs = focus(t, append([]string{"inspect", dir}, args...)...)
		require.Equal(t, cmd.ExitRefused, code)
		require.Equal(t, 1, strings.Count(errs, "\n"), errs)
	}
}

func TestInspectListsRolloutsByStopReason(t *testing.T) {
	slowtest.Mark(t)
	dir := newDir(t)
	ran(t, quickstart, "--out", dir, "--set", "tasks.count=3", "--set", "search.size=4")
	code, out, errs := focus(t, "inspect", dir, "--stop", "answered")
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Contains(t, out, ", answered\n")
	code, _, errs = focus(t, "inspect", dir, "--stop", "answer")
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "the reasons in this run: answered ")
}

func TestInspectSelectsRollouts(t *testing.T) {
	slowtest.Mark(t)
	dir := newDir(t)
	ran(t, quickstart, "--out", dir, "--set", "tasks.count=6", "--set", "search.size=4")
	read := func(args ...string) (out dataset.Summary) {
		code, text, errs := focus(t, append([]string{"inspect", dir, "--json", "--limit", "0"}, args...)...)
		require.Equal(t, cmd.ExitDone, code, errs)
		require.NoError(t, json.Unmarshal([]byte(text), &out))
		require.Len(t, out.First, out.Matching)
		return out
	}
	all := read()
	require.Len(t, all.First, 24)
	require.Equal(t, all.Scored-all.Positive, read("--reward", "0").Matching)
	task := string(all.First[0].Task)
	require.Equal(t, 4, read("--task", task).Matching)
	code, _, errs := focus(t, "inspect", dir, "--failed")
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "none of the 24 rollouts")
	code, table, errs := focus(t, "inspect", dir, "--tasks", "--task", task)
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Regexp(t, `(?m)^task +rollouts +reward +turns +tokens +pass@1 +pass@2 +pass@4\n`+task+` +4 .*\nmean of all .*\n$`, table)
}

func TestInspectCountsValueProbesOnTheirOwn(t *testing.T) {
	slowtest.Mark(t)
	dir := newDir(t)
	ran(t, repository+"/examples/search/vineppo.yaml", "--out", dir, "--set", "tasks.count=1")
	code, out, errs := focus(t, "inspect", dir)
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Regexp(t, `(?m)^rollouts   \d+ of 1 task; [0-9.]+ turns each\nprobes     [1-9]\d* rollouts that only estimate a value\ntogether   \d+ tool calls`, out)
}
