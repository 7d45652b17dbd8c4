package taskfolder

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

// writeFolder writes contents by path into a new folder with the name task.
func writeFolder(t *testing.T, contents map[string]string) string {
	dir := filepath.Join(t.TempDir(), "task")
	for name, content := range contents {
		name = filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte(content), 0o644))
	}
	return dir
}

func TestARowDescribesItsTask(t *testing.T) {
	for _, c := range []struct {
		name     string
		contents map[string]string
		want     row
	}{
		{
			"Harbor",
			map[string]string{"task.toml": "metadata = {difficulty = 'easy', category = 'files'}", "instruction.md": "\ufeffWrite\r\na."},
			row{ID: "task", Prompt: "Write\na.", Difficulty: "easy", Category: "files"},
		},
		{
			"only the canary at the top is removed",
			map[string]string{"task.toml": "", "instruction.md": "<!-- CANARY 1 -->\n# canary 2\n\n# Task\n# canary 3"},
			row{ID: "task", Prompt: "# Task\n# canary 3"},
		},
		{
			"Terminal-Bench",
			map[string]string{"task.yaml": "{instruction: Write a., difficulty: hard, category: games}"},
			row{ID: "task", Prompt: "Write a.", Difficulty: "hard", Category: "games"},
		},
		{
			"both formats",
			map[string]string{"task.toml": "", "instruction.md": "new", "task.yaml": "instruction: old"},
			row{ID: "task", Prompt: "new"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			text, err := Row(writeFolder(t, c.contents))
			require.NoError(t, err)
			var got row
			require.NoError(t, json.Unmarshal(text, &got))
			assert.Len(t, gjson.GetBytes(text, Column).Array(), len(c.contents))
			assert.Equal(t, c.want, got)
		})
	}
}

func TestAFolderThatIsNoTaskIsRefused(t *testing.T) {
	for _, c := range []struct {
		name     string
		contents map[string]string
		want     string
	}{
		{"no folder", nil, "no such file"},
		{"no format", map[string]string{"instruction.md": "a"}, "neither task.toml nor task.yaml"},
		{"bad TOML", map[string]string{"task.toml": "["}, "task.toml: toml:"},
		{"TOML that is not UTF-8", map[string]string{"task.toml": "\xff"}, "task.toml is not UTF-8"},
		{"steps", map[string]string{"task.toml": "[[steps]]"}, "several steps"},
		{"no instruction.md", map[string]string{"task.toml": ""}, "instruction.md: file does not exist"},
		{"bad YAML", map[string]string{"task.yaml": "["}, "task.yaml: yaml:"},
		{"YAML that is not UTF-8", map[string]string{"task.yaml": "\xff"}, "task.yaml is not UTF-8"},
		{"no instruction", map[string]string{"task.yaml": "a: b"}, "task.yaml has no instruction"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Row(writeFolder(t, c.contents))
			assert.ErrorContains(t, err, c.want)
		})
	}
}

func TestARowGivesItsFilesBack(t *testing.T) {
	dir := writeFolder(t, map[string]string{"task.yaml": "instruction: a", "tests/run": "a\r\n", "binary": "\xff\x00", ".git/HEAD": "a"})
	require.NoError(t, os.Chmod(filepath.Join(dir, "tests/run"), 0o750))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "empty"), 0o755))
	require.NoError(t, os.Symlink("/etc/passwd", filepath.Join(dir, "link")))
	text, err := Row(dir)
	require.NoError(t, err)
	files, err := Open(gjson.GetBytes(text, Column).Raw)
	require.NoError(t, err)

	all := asMap(t, files)
	assert.Equal(t, &fstest.MapFile{Data: []byte("a\r\n"), Mode: 0o750}, all["tests/run"])
	assert.Equal(t, []byte("\xff\x00"), all["binary"].Data)
	empty, err := fs.Stat(files, "empty")
	require.NoError(t, err)
	assert.True(t, empty.IsDir())
	target, err := fs.ReadLink(files, "link")
	require.NoError(t, err)
	assert.Equal(t, "/etc/passwd", target)
	assert.False(t, Has(files, ".git"))
	assert.Contains(t, string(text), `"text":"a\r\n"`)

	require.NoError(t, os.Chtimes(filepath.Join(dir, "binary"), time.Unix(1, 0), time.Unix(1, 0)))
	again, err := Row(dir)
	require.NoError(t, err)
	assert.Equal(t, text, again, "times are no part of a row")
}

func TestFilesThatARowCannotHold(t *testing.T) {
	for _, c := range []struct {
		name  string
		files fstest.MapFS
		want  string
	}{
		{"a name that is not UTF-8", fstest.MapFS{"\xff": {}}, "not UTF-8"},
		{"a pipe", fstest.MapFS{"pipe": {Mode: fs.ModeNamedPipe}}, "pipe is no plain file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := pack(diskFolder{FS: c.files})
			assert.ErrorContains(t, err, c.want)
		})
	}
	t.Run("too many bytes together", func(t *testing.T) {
		dir := writeFolder(t, map[string]string{"a": "1", "b": ""})
		require.NoError(t, os.Truncate(filepath.Join(dir, "b"), 128<<20))
		_, err := Row(dir)
		assert.ErrorContains(t, err, "with b the files have more than 128 MiB")
	})
}

func TestOpenChecksPathsAndLinks(t *testing.T) {
	for _, c := range []struct{ name, column, wantErr string }{
		{"no list", `{}`, "no list of files"},
		{"damaged base64", `[{"path": "a", "base64": "a!"}]`, "the base64 of a"},
		{"a number for a text", `[{"path": "a", "text": 1}]`, "is no text"},
		{"a path above", `[{"path": "../a"}]`, "no path below"},
		{"the folder itself", `[{"path": "."}]`, "no path below"},
		{"a link to itself", `[{"path": "d/a", "link": "a"}]`, "leads in a circle"},
		{"two links", `[{"path": "a", "link": "b"}, {"path": "b", "link": "a"}]`, "leads in a circle"},
		{"a link below itself", `[{"path": "a", "link": "a/b"}]`, "leads in a circle"},
		{"a circle through a link to a folder", `[{"path": "l", "link": "d"}, {"path": "d/a", "link": "../l/a"}]`, "leads in a circle"},
		{"a chain of links", `[{"path": "a", "link": "b"}, {"path": "b", "link": "c"}, {"path": "c", "text": "a"}]`, ""},
		{"a name that begins like a link", `[{"path": "a", "link": "ab"}]`, ""},
		{"an absolute link", `[{"path": "a", "link": "/a"}]`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Open(c.column)
			if c.wantErr == "" {
				assert.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, c.wantErr)
		})
	}
}

func TestFind(t *testing.T) {
	root := writeFolder(t, map[string]string{
		"a/task.toml": "", "a/inner/task.toml": "", "b/task.yaml": "", "c/instruction.md": "", "d/run-tests.sh": "",
		"e/2/3/task.toml": "", "f/2/3/4/task.toml": "", ".hidden/task.toml": "", "rows.jsonl": "", "x[1]/task.toml": "",
	})
	require.NoError(t, os.Symlink("a", filepath.Join(root, "link")))
	for _, c := range []struct {
		name, path string
		want       []string
	}{
		{"a set", ".", []string{"a", "b", "c", "d", "e/2/3", "link", "x[1]"}},
		{"one task", "a", []string{"a"}},
		{"a pattern", "[ba]", []string{"a", "b"}},
		{"a name like a pattern", "x[1]", []string{"x[1]"}},
		{"a file", "rows.jsonl", nil},
		{"nothing", "missing", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var want []string
			for _, name := range c.want {
				want = append(want, filepath.Join(root, name))
			}
			got, err := Find(filepath.Join(root, c.path))
			require.NoError(t, err)
			assert.Equal(t, want, got)
		})
	}
}
