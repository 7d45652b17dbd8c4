package jobs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/cli/evaluate"
	"focus/internal/testkit/slowtest"
)

// evaluated runs an evaluation that must succeed.
func evaluated(t *testing.T, args ...string) (r evaluate.Report, out, errs string) {
	t.Helper()
	code, out, errs := focus(t, append([]string{"eval", "--quiet", "--json"}, args...)...)
	require.Equal(t, cmd.ExitDone, code, errs)
	require.NoError(t, json.Unmarshal([]byte(out), &r), out)
	return r, out, errs
}

func TestEvalGivesAJobOfATrainerThePolicyOfItsModel(t *testing.T) {
	const job = "env: calculator\ntasks: {count: 1}\nagent: {max_tokens: 48}\n"
	with, _, _ := evaluated(t, jobFile(t, job+"policy: local\n"), "--count=2", "--rollouts=1", "--model", modelDir)
	without, _, _ := evaluated(t, jobFile(t, job), "--count=2", "--rollouts=1", "--model", modelDir)
	require.Equal(t, 2, without.Results[0].Scored)
	require.Equal(t, with.Results[0].Tasks, without.Results[0].Tasks)
}

func TestEval(t *testing.T) {
	slowtest.Mark(t)
	file := jobFile(t, "env: {kind: calculator, split: train, max_ops: 3}\npolicy: tinylm\ntasks: {count: 3}\nsearch: {kind: tree-grpo}\nagent: {max_tokens: 96}\n")
	r, base, _ := evaluated(t, file, "--count", "6", "--rollouts", "2")
	require.Equal(t, "6 held-out tasks of calculator, rollouts of each: 2, seed: 1000000", r.Played)
	require.Len(t, r.Results, 1)
	one := r.Results[0]
	require.Equal(t, []int{12, 2}, []int{one.Scored, one.PassAt[0].K})
	require.Greater(t, one.Success.Value, 0.2)
	require.Equal(t, "2 operations", one.Levels[0].Name)

	// The same weights solve the same problems, under any name.
	earlier := textFile(t, "base.json", base)
	again, _, _ := evaluated(t, file, "--count", "6", "--rollouts", "2", "--model", modelDir, "--model", modelDir, "--against", earlier)
	require.Len(t, again.Results, 3)
	require.Equal(t, one.Tasks, again.Results[2].Tasks)
	require.Zero(t, again.Results[2].Difference.Value)
	require.Equal(t, one.Problems, again.Results[2].Difference.Problems)

	code, out, errs := focus(t, "eval", "--quiet", file, "--count", "2", "--rollouts", "2", "--out", newDir(t))
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Contains(t, out, "pass@2")
	require.Contains(t, out, "operations")
}

// A small family has few problems, however many tasks it makes.
func TestEvalWarnsAboutRepeatedProblems(t *testing.T) {
	slowtest.Mark(t)
	file := jobFile(t, "env: {kind: countdown, min_numbers: 2, max_numbers: 2, max_number: 6}\npolicy: tinylm\nagent: {max_tokens: 24}\n")
	r, _, errs := evaluated(t, file, "--count", "80", "--rollouts", "1")
	require.Less(t, r.Results[0].Problems, 20)
	require.Contains(t, errs, "the 80 tasks repeat problems")
}

func TestEvalOfDataSet(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	dir := t.TempDir()
	rows, score := filepath.Join(dir, "rows.jsonl"), filepath.Join(dir, "score.py")
	require.NoError(t, os.WriteFile(rows, []byte(`{"prompt": "1+1", "answer": "2", "level": "easy"}
{"prompt": "1+2", "answer": "3", "level": "hard"}
{"prompt": "1+2", "answer": "3", "level": "hard"}
{"prompt": "broken", "answer": "", "level": "odd"}
`), 0o600))
	require.NoError(t, os.WriteFile(score, []byte("def score(response, answer):\n    return {'2': 1.0, '3': 0.0}[answer]\n"), 0o600))
	file := jobFile(t, "tasks: "+rows+"\nreward: {path: "+score+", on_error: skip}\npolicy: tinylm\nagent: {max_tokens: 8}\nrun: {give_up_after: -1}\n")
	r, _, errs := evaluated(t, file, "--by", "level", "--rollouts", "2")
	one := r.Results[0]
	require.Equal(t, []int{2, 6, 2}, []int{one.Problems, one.Scored, one.Unscored}, "a reward that broke is not counted as 0")
	require.InDelta(t, 2/6.0, one.Success.Value, 1e-9)
	require.Equal(t, []string{"easy", "hard"}, []string{one.Levels[0].Name, one.Levels[1].Name})
	require.Contains(t, errs, "evaluate on others: --set tasks=OTHER_FILE")
	require.Contains(t, errs, "2 rollouts ended without a reward and are not counted")
}

// The tasks of a data set that an environment has can be the same for each seed.
func TestEvalOfListedTasks(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "reasoning_gym.py"), []byte(`import sys, types

class Sums(list):
    def score_answer(self, answer, entry):
        return 0.0

def create_dataset(name, seed, size=4):
    return Sums({"question": f"{i}+1?"} for i in range(4))

utils = types.ModuleType("reasoning_gym.utils")
utils.SYSTEM_PROMPTS, utils.extract_answer = {"default": "Answer."}, lambda text: None
sys.modules["reasoning_gym.utils"] = utils
`), 0o600))
	t.Setenv("PYTHONPATH", dir)
	file := jobFile(t, "env: {kind: python, path: reasoning_gym, name: sums}\npolicy: tinylm\nagent: {max_tokens: 2}\npython: {workers: 1}\n")
	const warning = "evaluate on others: --set tasks.offset=1000"
	_, _, errs := evaluated(t, file, "--rollouts", "1")
	require.Contains(t, errs, warning)
	_, _, errs = evaluated(t, file, "--rollouts", "1", "--set", "tasks.offset=2")
	require.NotContains(t, errs, warning)
}

func TestEvalRefuses(t *testing.T) {
	served := jobFile(t, "env: calculator\npolicy: {kind: vllm, url: 'http://127.0.0.1:1', tokenizer: "+modelDir+"}\n")
	used := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(used, "run.json"), []byte("{}"), 0o600))
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"a checkpoint for a server": {[]string{served, "--model", modelDir}, "load the new weights there and leave out --model"},
		"not a result":              {[]string{quickstart, "--against", served}, "is not a result of focus eval --json"},
		"no rollouts":               {[]string{quickstart, "--rollouts", "0"}, "must be at least 1"},
		"no number":                 {[]string{quickstart, "--above", "nan"}, "want a finite number"},
		"an unknown column":         {[]string{quickstart, "--by", "levle"}, "--by levle: no task has this column"},
		"a folder with a run":       {[]string{quickstart, "--out", used}, "already has a run: choose another folder"},
	} {
		t.Run(name, func(t *testing.T) {
			code, _, errs := focus(t, append([]string{"eval"}, c.args...)...)
			require.Equal(t, cmd.ExitRefused, code)
			require.Contains(t, errs, c.want)
		})
	}
}

func TestFlagsThatCannotBeTogether(t *testing.T) {
	for _, args := range [][]string{
		{"run", quickstart, "--resume", "--replace"},
		{"tasks", quickstart, "--json", "--jsonl"},
		{"parse", "--cases", "none", "--thinking"},
		{"parse", "--cases", "none", "--tools", "none"},
	} {
		code, _, errs := focus(t, args...)
		require.Equal(t, cmd.ExitRefused, code, args)
		require.Contains(t, errs, "cannot be used together", args)
	}
}
