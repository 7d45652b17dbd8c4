package cmd_test

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	contexts "focus/context"
	"focus/dataset"
	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// pythonWithArrow returns the Python of the venv `readers` of CI.
func pythonWithArrow(t *testing.T) string {
	cache, _ := os.UserCacheDir()
	python := filepath.Join(cmp.Or(os.Getenv("FOCUS_CACHE"), filepath.Join(cache, "focus")), "readers/bin/python")
	if _, err := os.Stat(python); err != nil {
		t.Skip("needs the venv readers, which the CI stage `tests` makes")
	}
	return python
}

func TestStoredEpisodesAreThoseOfPython(t *testing.T) {
	slowtest.Mark(t)
	python := pythonWithArrow(t)
	ofJob := func(change func(*cmd.Job)) string {
		j := sumsJob(t)
		change(&j)
		dir, _ := ran(t, j)
		return dir
	}
	notes, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}})
	require.NoError(t, err)
	byLibrary := sumsJob(t)
	byLibrary.Search = search.Func{Run: forkOnce, PlannedRollouts: 4}
	byLibrary.Value = valueInGo
	byLibrary.Credit.Method = credit.Pairs{}
	ofLibrary, _ := ranByLibrary(t, byLibrary, dataset.Metadata{RunID: "mine"})
	tasks := pythonFile(t, `{"question": "1+1?", "answer": "2", "level": 12345678901234567890}`+"\n"+`{"question": "2+1?", "answer": "3"}`)
	require.NoError(t, os.Rename(tasks, tasks+".jsonl"))

	for name, dir := range map[string]string{
		"hints and values, by the library": ofLibrary,
		"folds and probes": ofJob(func(j *cmd.Job) {
			j.Agent.Context = notes
			j.Search = search.VinePPO{Chains: 2, Probes: 1, Steps: 2}
		}),
		"segments that end inside a character": ofJob(func(j *cmd.Job) {
			j.Agent.Context = contexts.Segments{Tokens: 2}
			j.Search = search.Group{Size: 2}
		}),
		"segments in a tree": ofJob(func(j *cmd.Job) {
			j.Agent.Context = contexts.Segments{Tokens: 24}
			j.Search = search.TreeGRPO{Trees: 1, Nodes: 2, Rounds: 1}
		}),
		"columns and rewards": ofJob(func(j *cmd.Job) {
			number, err := reward.Number(reward.NumberConfig{})
			require.NoError(t, err)
			j.Agent.Env = nil
			j.Agent.MaxSteps = 0
			j.Rewards = []reward.Reward{number}
			j.Keys = "tasks: " + tasks + ".jsonl"
		}),
		"two agents with their own scores": ofJob(func(j *cmd.Job) {
			const old = "testdata/released/0.4.0/two-agents/"
			j.Agent.Env = nil
			j.Agent.MaxSteps = 0
			j.Search = search.Group{Size: 2}
			j.Keys = "tasks: " + old + "tasks.jsonl\nplayer: {kind: program, path: " + old + "play.py, models: {first: policy, second: policy}}"
		}),
		"given text": "testdata/released/0.6.0/given-text/run",
		"guided":     "testdata/released/0.6.0/guided-fold/run",
		"questions":  "testdata/released/0.6.0/questions-killed/run",
	} {
		t.Run(name, func(t *testing.T) {
			oracle := exec.CommandContext(t.Context(), python, "-B", "-W", "ignore", "testdata/episodes.py", dir)
			oracle.Env = append(os.Environ(), "PYTHONPATH=../python")
			oracle.Stderr = os.Stderr
			want, err := oracle.Output()
			require.NoError(t, err)
			run, err := dataset.Read(dir)
			require.NoError(t, err)
			var all []any
			for e, err := range run.Episodes() {
				require.NoError(t, err)
				all = append(all, asInPython(e))
			}
			require.NotEmpty(t, all)
			got, err := json.Marshal(all)
			require.NoError(t, err)
			require.JSONEq(t, string(want), string(got))
		})
	}
}

func TestARunWithoutEpisodesSaysSo(t *testing.T) {
	run, err := dataset.Read("testdata/released/v3")
	require.NoError(t, err)
	var errs []error
	for _, err := range run.Episodes() {
		errs = append(errs, err)
	}
	require.Len(t, errs, 1)
	require.ErrorIs(t, errs[0], dataset.ErrNoEpisode)
}

// asInPython has the form of testdata/episodes.py.
func asInPython(e *dataset.Episode) map[string]any {
	message := func(m rollout.Message) any {
		calls := each(m.ToolCalls, func(c rollout.ToolCall) any { return []string{c.ID, c.Name} })
		return []any{m.Role, m.Content, m.Reasoning, m.ToolCallID, calls}
	}
	return map[string]any{
		"IDs": []any{e.RolloutID, e.GroupID, e.TaskID}, "Task": []any{e.Row, e.Truth},
		"Messages": each(e.Messages, message), "Prompt": each(e.Prompt, message), "Turns": each(e.Turns, turnAsInPython),
		"Texts":   []any{e.Answer, e.Output, append([]string{}, e.Notes...)},
		"Counts":  []any{e.Folds, e.Tokens, append([][]int{}, e.QuestionTokens...)},
		"Rewards": []any{e.Reward, e.Rewards, e.Extras}, "Value": e.Value, "End": []any{e.StopReason, e.Truncated, e.Hinted},
	}
}

func turnAsInPython(t dataset.Turn) any {
	call := func(c dataset.Call) any {
		arguments := map[string]any{}
		maps.Copy(arguments, c.Arguments)
		if c.Result == nil {
			return []any{c.Name, arguments, nil}
		}
		return []any{c.Name, arguments, c.Result.Content}
	}
	return map[string]any{
		"Text": t.Text, "Given": t.Given, "Calls": each(t.Calls, call), "Agent": t.Agent, "Delegated": t.Delegated,
		"Observations": strings.Join(each(t.Observations, func(m rollout.Message) string { return m.Content }), "\n"),
		"Reward":       t.Reward, "Tokens": []int{t.PromptTokens, t.Tokens}, "Logprobs": each(t.Logprobs, func(p float32) float64 { return float64(p) }),
		"Segments": each(t.Segments, func(s dataset.Segment) any { return []any{s.Text, s.Tokens, s.Node} }),
	}
}

func each[T, U any](list []T, change func(T) U) []U {
	out := make([]U, len(list))
	for i, one := range list {
		out[i] = change(one)
	}
	return out
}
