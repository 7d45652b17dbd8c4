package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"focus/internal/testkit/slowtest"
)

// An editor checks the examples with the schema in the same folder. So does this test.
func TestExamplesFitTheSchema(t *testing.T) {
	schema, err := jsonschema.NewCompiler().Compile(repository + "/examples/job.schema.json")
	require.NoError(t, err)
	n := 0
	for dir, up := range map[string]string{repository + "/examples/*.yaml": "./", repository + "/examples/*/*.yaml": "../"} {
		files, err := filepath.Glob(dir)
		require.NoError(t, err)
		for _, name := range files {
			if strings.Contains(name, "/module/") || filepath.Base(name) == "kubernetes.yaml" || filepath.Base(name) == "replies.yaml" || strings.HasPrefix(filepath.Base(name), "alerts") || strings.HasPrefix(filepath.Base(name), "dashboard") {
				continue // the first has a kind of its own, and the others are no jobs of focus
			}
			n++
			text, err := os.ReadFile(name)
			require.NoError(t, err)
			require.True(t, strings.HasPrefix(string(text), "# yaml-language-server: $schema="+up+"job.schema.json\n"), name)
			var job any
			require.NoError(t, yaml.Unmarshal(text, &job))
			require.NoError(t, schema.Validate(job), name)
		}
	}
	require.Greater(t, n, 10)
}

// The environment in the docs is the one of `focus new env`.
func TestEnvironmentsInTheDocs(t *testing.T) {
	docs, err := os.ReadFile(repository + "/docs/guides/environments.md")
	require.NoError(t, err)
	code, err := os.ReadFile("newenv/env.py")
	require.NoError(t, err)
	require.Contains(t, string(docs), string(code))
}

// The game in the docs runs as it is.
func TestGameInTheDocs(t *testing.T) {
	slowtest.NeedPython(t)
	docs, err := os.ReadFile(repository + "/docs/guides/environments.md")
	require.NoError(t, err)
	_, code, _ := strings.Cut(string(docs), "```python\nimport random\n")
	code, _, _ = strings.Cut(code, "```")
	game := textFile(t, "guess.py", "import random\n"+code)
	sum := ran(t, jobFile(t, "policy: tinylm\nagent: {max_steps: 3, max_tokens: 20}\nsearch: {kind: group, size: 2}\ntasks: {count: 2}\npython: {workers: 1}\nenv: "+game+"\n"), "--out", newDir(t))
	require.Equal(t, 4, sum.Scored, "%v", sum.Failures)
}

// An error can contain text of a task or of a model. A terminal must not run it.
func TestErrorsHaveNoControlCharacters(t *testing.T) {
	code, _, errs := focus(t, "run", textFile(t, "job.yaml", "\"\\e[31mred\": 1\n"))
	require.Equal(t, ExitRefused, code)
	require.Contains(t, errs, `\x1b[31mred`)
	require.NotContains(t, errs, "\x1b")
}
