package job

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/internal/config"
	"focus/policy"
)

// Each + marks a path that must get the folder of the job file. Nothing else may change.
func TestPathsBesideTheJobFile(t *testing.T) {
	top, files := t.TempDir(), fstest.MapFS{"here.py": {}, "both.py": {}}
	for name := range strings.FieldsSeq("a.jsonl data/0.parquet a.py both.py a.js node bin/python qwen/tokenizer.json urls") {
		files["jobs/"+name] = &fstest.MapFile{}
	}
	require.NoError(t, os.CopyFS(top, files))
	t.Chdir(top)
	r := NewRegistry()
	Register(&r.Rewards, Kind{Name: "python", PathIsFile: true}, func(Deps, none) (Reward, error) { return Reward{}, nil })
	Register(&r.Policies, Kind{Name: "tinylm", ModelIsPath: true}, func(Deps, none) (policy.Policy, error) { return nil, nil })
	read := func(text, dir string) (string, []string) {
		doc, err := config.Parse("job.yaml", []byte(text))
		require.NoError(t, err)
		warnings := r.findBeside(doc, dir)
		out, err := doc.JSON()
		require.NoError(t, err)
		return string(out), warnings
	}
	for _, text := range []string{
		"{tasks: +a.jsonl, env: +a.py, reward: [+a.py, {path: +a.py, as: a.py}, here.py, missing.py]}",
		"tasks: {path: [+data, +data/*.parquet, data/*.csv, /a.jsonl], system: a.jsonl}",
		"mix: [{name: data, tasks: +a.jsonl, env: {kind: python, path: +a.py, args: {path: a.jsonl}}, reward: +a.py}]",
		"mix: [{tasks: &t {path: +a.jsonl}}, {tasks: *t}]",
		"policy: {kind: server, model: qwen, tokenizer: +qwen, urls_file: +urls}",
		"policy: {kind: tinylm, model: +qwen}",
		"reward: [{kind: command, command: [node, +a.js, data, .]}, {kind: command, command: [+bin/python]}]",
		"{python: {interpreter: +bin/python}, output: {dir: data}}",
		"{python: {interpreter: node}, env: node, reward: {kind: python, path: data}}",
	} {
		want, _ := read(strings.ReplaceAll(text, "+", "jobs/"), ".")
		for _, dir := range []string{"jobs", filepath.Join(top, "jobs")} {
			got, warnings := read(strings.ReplaceAll(text, "+", ""), dir)
			require.Equal(t, want, got)
			require.Empty(t, warnings)
		}
	}

	got, warnings := read("{env: both.py, policy: {tokenizer: &name qwen, model: *name}}", "jobs")
	require.JSONEq(t, `{"env": "both.py", "policy": {"tokenizer": "jobs/qwen", "model": "qwen"}}`, got)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0], "Write jobs/both.py")
}
