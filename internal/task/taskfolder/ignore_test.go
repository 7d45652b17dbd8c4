package taskfolder

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The stage harbor of CI compares seeded rules with Harbor's own filter.
func TestHarborIgnore(t *testing.T) {
	for _, c := range []struct{ name, rules, inner, removed string }{
		{name: "comments and empty lines", rules: "#a\n\n"},
		{name: "a name at any depth, and a link to it", rules: "a \r\n", removed: "a d/a link"},
		{name: "a name at the top", rules: "/b.py", removed: "b.py"},
		{name: "only folders", rules: "a/\nd/", removed: "d/a d/b.py"},
		{name: "an exception", rules: "*.py\n!d/*.py", removed: "b.py"},
		{name: "no exception in a folder that is left out", rules: "d\n!d/a", removed: "d/a d/b.py"},
		{name: "an exception among the files of a folder", rules: "d/*\n!d/a", removed: "d/b.py"},
		{name: "two stars leave out the folder itself", rules: "d/**\n!d/a", removed: "d/a d/b.py"},
		{name: "a file's match wins over its folder's", rules: "*.py\n!d/", removed: "b.py d/b.py"},
		{name: "a star wins over a folder's match", rules: "*\n!d/\n!*a*\n!c*\n!link", removed: "b.py d/a d/b.py"},
		{name: "the nearer file decides", rules: "*.py", inner: "!b.py\na", removed: "b.py d/a"},
		{name: "braces and escapes", rules: "{a,e}\n\\#a\nc\\ ", removed: "#a c_ {a,e}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := fstest.MapFS{
				"tests/.harborignore":   {Data: []byte(c.rules)},
				"tests/d/.harborignore": {Data: []byte(c.inner)},
				"tests/link":            {Data: []byte("a"), Mode: fs.ModeSymlink},
				".harborignore":         {Data: []byte("*")},
				"environment/a":         {},
			}
			for _, name := range []string{"a", "b.py", "d/a", "d/b.py", "#a", "c ", "{a,e}"} {
				all["tests/"+name] = &fstest.MapFile{}
			}
			all[HarborFile] = &fstest.MapFile{}
			files, err := pack(diskFolder{FS: all})
			require.NoError(t, err)
			left, err := checkedTree(files)
			require.NoError(t, err)
			var removed []string
			for name := range all {
				if left[name] == nil {
					removed = append(removed, strings.ReplaceAll(strings.TrimPrefix(name, "tests/"), " ", "_"))
				}
			}
			assert.ElementsMatch(t, strings.Fields(".harborignore d/.harborignore "+c.removed), removed)
		})
	}
}

func TestOnlyATaskOfHarborIgnoresFiles(t *testing.T) {
	const files = `{"path": "tests/.harborignore", "text": "*.sh"}, {"path": "tests/test.sh"}`
	_, err := Open(`[{"path": "task.toml"}, ` + files + `]`)
	assert.ErrorContains(t, err, ".harborignore leaves out tests/test.sh")

	all, err := Open(`[{"path": "task.yaml"}, ` + files + `]`)
	require.NoError(t, err)
	assert.True(t, Has(all, "tests/test.sh"))
}
