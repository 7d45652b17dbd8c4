package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func TestCodeExample(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	sandboxtest.Need(t)
	const job = repository + "/examples/code/job.yaml"
	dir := "sandbox.dir=" + t.TempDir()

	code, out, errs := focus(t, "tasks", job, "--count", "4")
	require.Zero(t, code, errs)
	require.Empty(t, errs)
	require.Regexp(t, `user .*assert count_vowels`, out)

	code, out, errs = focus(t, "tasks", job, "--check", "--set", dir)
	require.Zero(t, code, out)
	require.Regexp(t, `^sandbox: namespaces with(out)? cgroups\n`, errs)
	require.NotContains(t, errs, "solution", "each row has one")

	rows := filepath.Join(t.TempDir(), "rows.jsonl")
	const row = `{"text":"Double.","code":"def f(x): return %s","test_list":["assert f(1) == 2"]}` + "\n"
	require.NoError(t, os.WriteFile(rows, fmt.Appendf(nil, row+row, "x", "2 * x"), 0o644))
	code, out, errs = focus(t, "tasks", job, "--check", "--jsonl", "--set", dir, "--set", "tasks="+rows)
	require.Zero(t, code, errs)
	require.Equal(t, fmt.Sprintf(row, "2 * x"), out)
	require.Contains(t, errs, "rows.jsonl:1: no reference solution")
	_, _, errs = focus(t, "tasks", job, "--check", "--set", dir, "--set", "tasks={skip_bad_rows: true, path: "+rows+"}")
	require.Contains(t, errs, "1 of the bad rows stay in the job")

	code, _, errs = focus(t, "run", job, "--out", newDir(t), "--set", dir, "--set", "tasks="+repository+"/examples/questions/tasks.jsonl")
	require.Equal(t, 2, code)
	require.Contains(t, errs, "tasks.jsonl:1: the tests cannot be used: the row has no tests")
}
