package cmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The check names rows that cannot be read or scored, also far behind those that a job looks at
// before it starts.
func TestTasksChecksEveryRow(t *testing.T) {
	first, second := filepath.Join(t.TempDir(), "a.csv"), filepath.Join(t.TempDir(), "b.jsonl")
	require.NoError(t, os.WriteFile(first, []byte("prompt,answer\n"+strings.Repeat("a,1\n", 1200)), 0o600))
	require.NoError(t, os.WriteFile(second, []byte("{\"prompt\": \"[INST] b\"}\n{\"prompt\"\n"), 0o600))
	file := jobFile(t, fmt.Sprintf("tasks: [%q, %q]\nreward: number\npolicy: tinylm\n", first, second))

	code, out, errs := focus(t, "tasks", file, "--check")
	require.Equal(t, ExitRefused, code, errs)
	require.Regexp(t, `b.jsonl:1.*no correct answer.*\n.*b.jsonl:2: not JSON.*\nrows: 1202, bad: 2\n$`, out)
	require.Contains(t, errs, "b.jsonl:1: the prompt has the text of control tokens")

	code, out, errs = focus(t, "tasks", file, "--check", "--json", "--set", "tasks.skip_bad_rows=true")
	require.Zero(t, code, errs)
	require.Contains(t, out, `"bad": 2`)

	code, out, errs = focus(t, "tasks", file, "--check", "--set", "tasks.path="+first)
	require.Zero(t, code, errs)
	require.Equal(t, "rows: 1200, bad: 0\n", out)
}
