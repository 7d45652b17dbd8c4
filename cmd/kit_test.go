package cmd_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd"
	"focus/dataset"
	"focus/env/calculator"
	"focus/policy/scripted"
	"focus/rollout"
)

// sumsJob has a model that replies by the seed of each request. It guesses among the answers of the four tasks.
func sumsJob(t *testing.T) cmd.Job {
	t.Helper()
	sums, err := calculator.New(calculator.Config{MaxOps: 2, MaxNumber: 2})
	require.NoError(t, err)
	call := func(name, arguments string) string {
		return `<tool_call>{"name": "` + name + `", "arguments": {` + arguments + `}}</tool_call>`
	}
	step := call("calculator", `"expression": "1+1"`)
	texts := []string{step, step, "Läuft. " + step, call("nothing", ""), strings.Repeat("hm ", 40)}
	for task := range 4 {
		truth := sums.Abilities().Task(3, task).Truth
		texts = append(texts, call("submit", strings.Trim(string(truth), "{}")))
	}
	model := scripted.New(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return append(scripted.Encode(texts[uint64(c.Sampling.Seed)%uint64(len(texts))]), scripted.IMEnd), ctx.Err()
	})
	return cmd.Job{Agent: agent.Config{Policy: model, Env: sums, Seed: 3, MaxSteps: 6, MaxTokens: 512}, Keys: "tasks: {count: 4}\n", Log: io.Discard}
}

// ran runs a job in a new folder.
func ran(t *testing.T, j cmd.Job) (dir, digest string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "run")
	report, err := j.Run(t.Context(), dir)
	require.NoError(t, err)
	return dir, report.Digest
}

func rowsIn(t *testing.T, dir string) (rows []*dataset.Sample) {
	t.Helper()
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	for row, err := range run.Samples() {
		require.NoError(t, err)
		rows = append(rows, row)
	}
	return rows
}

func pythonFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.py")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}
