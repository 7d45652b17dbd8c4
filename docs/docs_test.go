// Package docs_test checks the links and the lists of the manual.
package docs_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// folders leaves out what users add to a clone, such as runs and Python environments.
const folders = "{agent,bench,cmd,context,dataset,docs,env,examples,internal,parser,policy,rollout,search}"

var repository = os.DirFS("..")

func files(t *testing.T, pattern string) []string {
	t.Helper()
	names, err := doublestar.Glob(repository, pattern)
	require.NoError(t, err)
	require.NotEmpty(t, names, pattern)
	return names
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := fs.ReadFile(repository, name)
	require.NoError(t, err)
	return string(b)
}

// matches returns the first group of each match.
func matches(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

func without(pattern, text string) string {
	return regexp.MustCompile(pattern).ReplaceAllString(text, "")
}

func links(page string) []string {
	return matches(`\]\(([^)\s]+)\)`, without("(?s)```.*?```|`[^`\n]*`", page))
}

// anchors names the headings of a page as GitHub does.
func anchors(page string) (all []string) {
	for _, heading := range matches(`(?m)^#+ (.*)`, without("(?s)```.*?```", page)) {
		all = append(all, strings.ReplaceAll(without(`[^\pL\pN _-]`, strings.ToLower(heading)), " ", "-"))
	}
	return all
}

func TestLinksLeadSomewhere(t *testing.T) {
	for _, page := range append(files(t, folders+"/**/*.md"), "README.md") {
		for _, link := range links(read(t, page)) {
			if strings.Contains(link, "://") {
				continue
			}
			target := page
			file, anchor, _ := strings.Cut(link, "#")
			if file != "" {
				target = path.Join(path.Dir(page), file)
			}
			_, err := fs.Stat(repository, target)
			if assert.NoError(t, err, "%s links to %s", page, link) && anchor != "" {
				assert.Contains(t, anchors(read(t, target)), anchor, "%s links to %s", page, link)
			}
		}
	}
}

func TestMessagesNamePagesThatExist(t *testing.T) {
	for _, name := range files(t, folders+"/**/*.{go,py,yaml}") {
		for _, page := range matches(`docs/([\w-]+\.md)`, read(t, name)) {
			assert.FileExists(t, page, name)
		}
	}
}

func TestReadmeIsShortAndListsEveryPage(t *testing.T) {
	readme := read(t, "README.md")
	assert.LessOrEqual(t, strings.Count(readme, "\n"), 120)
	_, table, _ := strings.Cut(readme, "## The manual")
	assert.Subset(t, links(table), files(t, "docs/*.md"))
}

func TestTablesAreComplete(t *testing.T) {
	for _, c := range []struct{ page, source, pattern string }{
		{"docs/extending.md", "cmd/*.go", `\nfunc (Register\w+)`},
		{"docs/file-format.md", "dataset/schema.go", `(?:Name:|Column +=) "(\w+)"`},
		{"docs/file-format.md", "dataset/manifest.go", `json:"(\w+)`},
		{"docs/file-format.md", "dataset/metadata.go", `"focus\.(\w+)"`},
		{"docs/dependencies.md", "go.mod", `(?m)^\t(\S+) v\S+$`},
	} {
		var names []string
		for _, file := range files(t, c.source) {
			names = append(names, matches(c.pattern, read(t, file))...)
		}
		require.NotEmpty(t, names, c.source)
		assert.Subset(t, matches("`([\\w./-]+)`", read(t, c.page)), names, c.page)
	}
}
