package jobs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
)

func scriptedJob(t *testing.T, script string) string {
	t.Helper()
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "What is 2 + 2?", "answer": "4"}`)
	return jobFile(t, "{tasks: "+tasks+", reward: exact, search: {kind: group, size: 8}, policy: {kind: scripted, path: "+textFile(t, "replies.yaml", script)+"}}")
}

func TestScriptedRowsAreNotTrainable(t *testing.T) {
	out := newDir(t)
	sum := ran(t, scriptedJob(t, `[{prompt: other, turns: [[no]]}, {prompt: 2 + 2, turns: [["4", "5"]]}]`), "--out", out)
	require.Zero(t, sum.Trainable)
	require.Zero(t, sum.Flat, "the rewards differ")
	require.Len(t, sum.Warnings, 1)
	require.Contains(t, sum.Warnings[0], "not from a model")
	run, err := dataset.Read(out)
	require.NoError(t, err)
	for row, err := range run.Samples() {
		require.NoError(t, err)
		require.False(t, row.Valid)
		require.False(t, row.Exact)
	}

	sum = ran(t, scriptedJob(t, `[{turns: [["4"]]}]`), "--out", newDir(t))
	require.Equal(t, 1, sum.Flat)
	require.Equal(t, 8, sum.Solved)
}

func TestBadScriptsAreNamed(t *testing.T) {
	for _, c := range []struct{ name, script, want string }{
		{"empty", "", "no entries"},
		{"unknown key", "[{promt: a}]", "promt"},
		{"no turns", "[{prompt: a}]", "entry 1: `turns` needs"},
		{"turn without replies", "[{turns: [[a]]}, {turns: [[]]}]", "entry 2: `turns` needs"},
		{"no entry for the task", "[{prompt: other, turns: [[a]]}]", "has no reply for this task"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, _, errs := focus(t, "run", scriptedJob(t, c.script), "--out", newDir(t))
			require.NotEqual(t, cmd.ExitDone, code)
			require.Contains(t, errs, c.want)
			require.Contains(t, errs, "replies.yaml")
		})
	}
}

func TestAJobFileCanHaveItsReplies(t *testing.T) {
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "Name a file.", "answer": "four.txt"}`)
	jobWith := func(list string) string {
		file := jobFile(t, "{tasks: "+tasks+", reward: exact, search: {size: 8}, policy: {kind: scripted, path: "+list+"}}")
		// A reply stays as it is, although a file beside the job has its name.
		require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(file), "four.txt"), nil, 0o600))
		return file
	}
	out := newDir(t)
	sum := ran(t, jobWith(`[[four.txt, b, c, d]]`), "--out", out)
	require.Equal(t, 2, sum.Solved)
	require.Contains(t, sum.Warnings[0], "the list in policy.path")
	require.Equal(t, 8, ran(t, jobWith(`[{prompt: file, turns: [[four.txt]]}]`), "--out", newDir(t)).Solved)

	stored, err := os.ReadFile(filepath.Join(out, "run.json"))
	require.NoError(t, err)
	require.Regexp(t, `"path":\s*\[\s*\[\s*"four.txt"`, string(stored))

	code, _, errs := focus(t, "run", jobWith(`[]`), "--out", newDir(t))
	require.NotEqual(t, cmd.ExitDone, code)
	require.Contains(t, errs, "policy.path: no entries")
}
