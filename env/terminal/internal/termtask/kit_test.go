package termtask

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox/sandboxtest"
	"focus/internal/task/taskfolder"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// files are contents by path.
type files map[string]string

// writeFiles returns a new folder. A later file replaces an earlier one, and the content "" removes it.
func writeFiles(t *testing.T, layers ...files) string {
	all := files{}
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	dir := t.TempDir()
	for name, content := range all {
		if content == "" {
			continue
		}
		name = filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte(content), 0o644))
	}
	return dir
}

// folderRow returns the row of a folder with these files.
func folderRow(t *testing.T, layers ...files) string {
	row, err := taskfolder.Row(writeFiles(t, layers...))
	require.NoError(t, err)
	return string(row)
}

// harborRow returns a task of Harbor that is solved if the file a has a 1. Its verifier obeys a file /hook.
func harborRow(t *testing.T, changes ...files) string {
	base := files{
		"task.toml":         "[verifier]\ntimeout_sec = 60\n",
		"instruction.md":    "Write a.",
		"solution/solve.sh": "echo 1 >a",
		"tests/test.sh":     "[ ! -e /hook ] || . /hook\nif grep -q 1 a; then echo 1; else echo 0; fi >/logs/verifier/reward.txt",
	}
	return folderRow(t, append([]files{base}, changes...)...)
}

// terminalBenchRow returns a task of Terminal-Bench that is solved if the file a exists.
func terminalBenchRow(t *testing.T, changes ...files) string {
	base := files{
		"task.yaml":    "instruction: Write a.",
		"solution.sh":  "touch a",
		"tests/name":   "a",
		"run-tests.sh": "echo '== short test summary info =='; echo PASSED t::x; [ -e \"$(cat $TEST_DIR/name)\" ] || echo FAILED t::y",
	}
	return folderRow(t, append([]files{base}, changes...)...)
}

// object has the columns of a row.
type object map[string]any

// jsonRow returns a row. A later column replaces an earlier one.
func jsonRow(t *testing.T, layers ...object) string {
	all := object{}
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	row, err := json.Marshal(all)
	require.NoError(t, err)
	return string(row)
}

// read returns the task of a row, with the prompt "Write greet.".
func read(t *testing.T, row string) *Task {
	t.Helper()
	task, err := Read(rollout.Task{Row: []byte(row), Messages: []rollout.Message{rollout.User("Write greet.")}})
	require.NoError(t, err)
	return task
}

// newRunner marks the test as slow, and skips it on a machine without sandboxes.
func newRunner(t *testing.T) *Runner {
	slowtest.Mark(t)
	return &Runner{Host: sandboxtest.Host(t)}
}

// verdictAfter returns the verdict of a rollout in which the model runs one command.
func verdictAfter(t *testing.T, r *Runner, task *Task, command string) Verdict {
	t.Helper()
	box, err := r.Start(t.Context(), task)
	require.NoError(t, err)
	defer box.Close()
	_, _ = box.Shell(t.Context(), command, time.Minute, 0) // it may end the sandbox
	v, err := r.Verify(t.Context(), task, box)
	require.NoError(t, err, command)
	return v
}

// attempt is a command of the model, and the score that it must get.
type attempt struct {
	name, command string
	want          float64
}

func checkAttempts(t *testing.T, r *Runner, task *Task, attempts []attempt) {
	for _, a := range attempts {
		t.Run(a.name, func(t *testing.T) {
			v := verdictAfter(t, r, task, a.command)
			require.Equal(t, a.want, v.Score, "after %s\n%s\n%s", a.command, v.Reason, v.Output)
		})
	}
}
