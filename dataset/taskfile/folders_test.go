package taskfile

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/rollout"
)

func TestTaskFoldersAreRows(t *testing.T) {
	dir := t.TempDir()
	put := func(name, text string) {
		name = filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	opened := func(path string) *Set {
		s, err := Open(t.Context(), Config{Paths: []string{filepath.Join(dir, path)}, Terminal: true})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		return s
	}
	put("set/a/task.toml", "\ufeffversion = '1.0'\r\n")
	put("set/a/instruction.md", "<!-- a canary -->\r\n\r\nDo it.")
	put("set/a/tests/data", "\xff1")
	put("set/b/task.yaml", "instruction: [")
	put("rows.jsonl", `{"instance_id": "x-1", "problem_statement": "It breaks."}`)

	set := opened("set")
	task, err := set.Task(0)
	require.NoError(t, err)
	require.EqualValues(t, "a", task.ID)
	require.Equal(t, "Do it.", task.Messages[0].Content)
	require.Empty(t, task.Meta, "every row of a run has the Meta")
	_, err = set.Task(1)
	require.ErrorContains(t, err, "set/b: task.yaml")
	require.Equal(t, 1, opened("set/a").Len())

	require.Equal(t, set.Fingerprint(), opened("set").Fingerprint())
	put("set/a/tests/data", "\xff2")
	require.NotEqual(t, set.Fingerprint(), opened("set").Fingerprint())

	task, err = opened("rows.jsonl").Task(0)
	require.NoError(t, err)
	require.EqualValues(t, "x-1", task.ID)
	require.Contains(t, task.Messages[0].Content, "It breaks.")
}

func TestTasksOfALargeFolderShareItsRow(t *testing.T) {
	dir := t.TempDir()
	contents := []string{strings.Repeat("a", 1<<20), "small", strings.Repeat("b", 1<<20)}
	for i, content := range contents {
		require.NoError(t, os.CopyFS(filepath.Join(dir, strconv.Itoa(i)), fstest.MapFS{
			"data":      {Data: []byte(content)},
			"task.yaml": {Data: []byte([]string{"instruction: a", "{instruction: a, category: b}"}[i%2])},
		}))
	}
	s, err := Open(t.Context(), Config{Paths: []string{dir}, Terminal: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	runtime.GC() // so that a row must come from the file
	var tasks []rollout.Task
	for i := range 2 * len(contents) {
		task, err := s.Task(i % len(contents))
		require.NoError(t, err)
		tasks = append(tasks, task)
	}
	for i, content := range contents {
		require.True(t, content == gjson.GetBytes(tasks[i].Row, "task_folder.0.text").Str, i)
		require.Equal(t, content != "small", &tasks[i].Row[0] == &tasks[i+len(contents)].Row[0], i)
	}
}

// The rows of release 0.3.0 were written by encoding/json, with each file of UTF-8 as text.
func TestAFolderKeepsTheFingerprintOfItsReleasedRow(t *testing.T) {
	dir := t.TempDir()
	zeros := strings.Repeat("\x00\x00\x00<ä\n", 10_000)
	folder := filepath.Join(dir, "task")
	require.NoError(t, os.Mkdir(folder, 0o755))
	var files []map[string]any
	for _, f := range [][2]string{{"binary", "\xff"}, {"task.yaml", "instruction: a"}, {"zeros", zeros}} {
		require.NoError(t, os.WriteFile(filepath.Join(folder, f[0]), []byte(f[1]), 0o600))
		files = append(files, map[string]any{"path": f[0], "mode": 0o600, "text": f[1]})
	}
	files[0] = map[string]any{"path": "binary", "mode": 0o600, "base64": []byte("\xff")}
	row, err := json.Marshal(map[string]any{"id": "task", "prompt": "a", "task_folder": files})
	require.NoError(t, err)
	released := filepath.Join(dir, "released.jsonl")
	require.NoError(t, os.WriteFile(released, row, 0o600))
	fingerprint := func(path string) string {
		s, err := Open(t.Context(), Config{Paths: []string{path}, Terminal: true})
		require.NoError(t, err)
		require.NoError(t, s.Close())
		return s.Fingerprint()
	}
	require.Equal(t, fingerprint(released), fingerprint(folder))
}
