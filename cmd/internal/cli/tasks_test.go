package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

const sets = repository + "/dataset/taskfile/testdata/"

func TestTasksShowsHowRowsAreUnderstood(t *testing.T) {
	// No server has this address: the policy is not used.
	file := jobFile(t, "tasks: "+sets+"nemo_gym.parquet\nreward: exact\npolicy: {kind: vllm, url: 'http://127.0.0.1:1', tokenizer: none}\n")
	code, out, errs := focus(t, "tasks", file, "--count", "1")
	require.Equal(t, ExitDone, code, errs)
	for _, want := range []string{
		"prompt             responses_create_params.input\n", "system             not in these rows\n", "truth              expected_answer\n",
		"nemo_gym.parquet: row 1\n", "user             Ann has 3 apples", "tools            get_weather, add\n", `.verifier        {"name":"number"`,
	} {
		require.Contains(t, out, want)
	}
	require.NotContains(t, out, "row 2")

	code, out, errs = focus(t, "tasks", file, "--json", "--set", "tasks.columns.truth=verifier.name")
	require.Equal(t, ExitDone, code, errs)
	require.Contains(t, out, `"truth": "number"`)

	code, _, errs = focus(t, "tasks", file, "--set", "tasks.columns.truth=none")
	require.Equal(t, ExitRefused, code)
	require.Contains(t, errs, `tasks.columns.truth: no row has "none"; the columns are expected_answer, id`)
}

func TestTasksShowsTasksOfAnEnvironment(t *testing.T) {
	code, out, errs := focus(t, "tasks", repository+"/examples/quickstart.yaml", "--count", "2")
	require.Equal(t, ExitDone, code, errs)
	require.Contains(t, out, "calculator-1-1\n  system")
}

// The format of a data set does not change the run.
func TestEachFormatGivesTheSameDigest(t *testing.T) {
	slowtest.Mark(t)
	digests := map[string]bool{}
	for _, name := range []string{"gsm8k.jsonl", "gsm8k.parquet", "gsm8k"} {
		file := jobFile(t, "tasks: "+sets+name+"\nreward: number\npolicy: tinylm\nsearch: {size: 2}\nagent: {max_tokens: 8}\n")
		digests[ran(t, file, "--out", newDir(t)).Verified.Digest] = true
	}
	require.Len(t, digests, 1)
}

// A job with the listed tasks plays the same problems as the environment that made them.
func TestTasksAreListedForAFile(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	guess := filepath.Join(t.TempDir(), "guess.py") // it writes the first message itself
	require.NoError(t, os.WriteFile(guess, []byte(`class Guess:
    def reset(self, seed=None, options=None):
        return f"Guess {seed % 9}."

    def step(self, action):
        return "No.", float("1" in action), True
`), 0o600))
	for _, env := range []string{"calculator", "countdown", "{kind: notes, max_hops: 2}", guess} {
		text := "seed: 3\npolicy: tinylm\nsearch: {size: 2}\nagent: {max_steps: 3, max_tokens: 24}\nenv: " + env + "\n"
		code, rows, errs := focus(t, "tasks", jobFile(t, text+"tasks: {count: 4, offset: 2}\n"), "--jsonl")
		require.Equal(t, ExitDone, code, errs)
		require.Equal(t, 4, strings.Count(rows, "\n"))
		file := filepath.Join(t.TempDir(), "tasks.jsonl")
		require.NoError(t, os.WriteFile(file, []byte(rows), 0o600))

		made := rolloutsOf(t, jobFile(t, text+"tasks: {count: 4, offset: 2}\n"))
		require.Len(t, made, 8)
		require.Equal(t, made, rolloutsOf(t, jobFile(t, text+"tasks: "+file+"\n")), env)
	}
}

// Only an environment that makes tasks can write the prompt of a row.
func TestEmptyPromptWithoutEnvironment(t *testing.T) {
	rows := filepath.Join(t.TempDir(), "rows.jsonl")
	require.NoError(t, os.WriteFile(rows, []byte(`{"prompt": [], "answer": "a"}`), 0o600))
	code, _, errs := focus(t, "run", jobFile(t, "tasks: "+rows+"\nreward: exact\npolicy: tinylm\n"), "--out", newDir(t))
	require.Equal(t, ExitRefused, code)
	require.Contains(t, errs, "rows.jsonl:1: the prompt of task")
	require.Contains(t, errs, "is empty, and this environment writes none: name the column with the question in tasks.columns.prompt")
	_, out, _ := focus(t, "tasks", jobFile(t, "tasks: "+rows+"\nreward: exact\npolicy: tinylm\n"))
	require.Contains(t, out, "empty, so the environment must write one; tasks.columns.prompt")
}

// rolloutsOf runs a job and returns the tokens and the reward of each rollout.
func rolloutsOf(t *testing.T, file string) map[rollout.RolloutID]string {
	t.Helper()
	dir := newDir(t)
	ran(t, file, "--out", dir)
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	out := map[rollout.RolloutID]string{}
	for s, err := range run.Samples() {
		require.NoError(t, err)
		require.NotNil(t, s.Reward)
		out[s.RolloutID] = fmt.Sprint(s.TaskID, s.TokenIDs, *s.Reward)
	}
	return out
}
