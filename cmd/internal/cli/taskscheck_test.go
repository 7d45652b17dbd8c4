package cli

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
	require.Contains(t, errs, "b.jsonl:1: the prompt has control tokens such as [INST]")

	code, out, errs = focus(t, "tasks", file, "--check", "--json", "--set", "tasks.skip_bad_rows=true")
	require.Zero(t, code, errs)
	require.Contains(t, out, `"bad": 2`)

	code, out, errs = focus(t, "tasks", file, "--check", "--set", "tasks.path="+first)
	require.Zero(t, code, errs)
	require.Equal(t, "rows: 1200, bad: 0\n", out)
}

func TestTasksCountsAllBadRowsByCause(t *testing.T) {
	rows := filepath.Join(t.TempDir(), "rows.jsonl")
	var text []byte
	for i := range namedBadRows + 20 {
		text = fmt.Appendf(text, "{\"id\": \"row-%d\", \"prompt\": \"a\"}\n", i)
	}
	require.NoError(t, os.WriteFile(rows, append([]byte("{\"prompt\": \"\"}\n"), text...), 0o600))
	_, out, errs := focus(t, "tasks", jobFile(t, fmt.Sprintf("tasks: %q\nreward: number\npolicy: tinylm\n", rows)), "--check")
	require.Regexp(t, `and 21 more\nbad rows by cause:\n +120  .*no correct answer.*\n +1  prompt is empty\nrows: 121, bad: 121\n$`, out, errs)
}

func TestTasksShowsTheTestsOfCodeRows(t *testing.T) {
	rows := filepath.Join(t.TempDir(), "rows.jsonl")
	const text = `{"prompt": "import re", "query": "Double.", "entry_point": "Solution().f", "test": "def check(c): assert c(1); assert c(2)"}
{"prompt": "Halve.", "test_list": ["assert f(1)"], "hidden_tests": ["assert f(2)"]}
{"prompt": "Nothing."}`
	require.NoError(t, os.WriteFile(rows, []byte(text), 0o600))
	code, out, errs := focus(t, "tasks", jobFile(t, fmt.Sprintf("tasks: %q\nreward: tests\npolicy: tinylm\n", rows)))
	require.Zero(t, code, errs)
	require.Regexp(t, `(?s)\ntests +test, test_list\n.*user +Double\..*tests +2 in test\n.*tests +1 in test_list\n.*tests +the row has no tests`, out)
	require.Contains(t, errs, "the tests in hidden_tests do not run")
}
