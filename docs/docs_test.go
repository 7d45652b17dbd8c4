// Package docs_test checks the links and the lists of the manual.
package docs_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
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
	anchorsOf := map[string][]string{}
	for _, page := range append(files(t, folders+"/**/*.md"), "README.md", "CHANGELOG.md", ".ci/README.md", ".github/CONTRIBUTING.md") {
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
				if anchorsOf[target] == nil {
					anchorsOf[target] = anchors(read(t, target))
				}
				assert.Contains(t, anchorsOf[target], anchor, "%s links to %s", page, link)
			}
		}
	}
}

func TestReadmeIsShortAndListsEveryGuide(t *testing.T) {
	readme := read(t, "README.md")
	assert.LessOrEqual(t, strings.Count(readme, "\n"), 200)
	_, table, _ := strings.Cut(readme, "## The manual")
	assert.Subset(t, links(table), files(t, "docs/guides/*.md"))
	opening, _, _ := strings.Cut(readme, "\n## ")
	assert.Subset(t, links(opening), []string{"docs/concepts.md", "docs/tutorial.md"})
}

// written returns the pages that no program makes.
func written(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(files(t, "docs/**/*.md"), func(page string) bool {
		return page == "docs/reference/keys.md" || page == "docs/reference/metrics.md" || page == "docs/reference/templates.md"
	})
}

func TestEachSectionOfAGuideShowsAnExample(t *testing.T) {
	for _, page := range files(t, "docs/guides/*.md") {
		// The text before the first section is left out, since it may only say what the page is for.
		for _, section := range strings.Split(read(t, page), "\n## ")[1:] {
			heading, _, _ := strings.Cut(section, "\n")
			assert.True(t, strings.Contains(section, "```"), "%s: the section %q has no example", page, heading)
		}
	}
}

func TestEveryReferencePageIsLinked(t *testing.T) {
	var linked []string
	for _, page := range append(files(t, "docs/**/*.md"), "README.md") {
		for _, link := range links(read(t, page)) {
			file, _, _ := strings.Cut(link, "#")
			linked = append(linked, path.Join(path.Dir(page), file))
		}
	}
	assert.Subset(t, linked, files(t, "docs/reference/*.md"))
}

func TestOnlyOneTableNamesCommits(t *testing.T) {
	const row = `(?m)^\| \d+\.\d+\.\d+ \| ([0-9a-f]{7,8}) \|`
	commits := matches(row, read(t, "CHANGELOG.md"))
	require.Subset(t, commits, matches(`last=([0-9a-f]{7,8})`, read(t, ".ci/stages/releases")))
	for _, page := range append(written(t), "README.md", "CHANGELOG.md") {
		text := without(row, read(t, page))
		for _, commit := range commits {
			assert.False(t, strings.Contains(text, commit), "%s names %s: write its version", page, commit)
		}
	}
}

func TestRewardOfTheGuideIsThatOfTheExample(t *testing.T) {
	assert.Contains(t, read(t, "docs/guides/tasks.md"), read(t, "examples/questions/score.py"))
}

func TestPagesShowTheirGoPrograms(t *testing.T) {
	for page, folder := range map[string]string{"docs/guides/go.md": "guide", "README.md": "readme"} {
		for _, file := range files(t, "examples/module/"+folder+"/*.go") {
			_, code, _ := strings.Cut(read(t, file), "\n)\n\n") // without its imports
			assert.Contains(t, read(t, page), "```go\n"+code+"```", file)
		}
	}
}

func TestGuideShowsThePolicyThatATestRuns(t *testing.T) {
	_, code, _ := strings.Cut(read(t, "cmd/ownpolicy_test.go"), "\n)\n\n")
	assert.Contains(t, read(t, "docs/guides/go.md"), "```go\n"+code+"```")
}

func TestTutorialHasTheExampleOfTheReadme(t *testing.T) {
	parts := matches(`(?m)^((?:class|def) .*\n(?:\n? .*\n)+|(?:train|test|job|args)\b.* = .*\n)`, read(t, "README.md"))
	require.Len(t, parts, 7)
	for _, part := range parts {
		assert.Contains(t, read(t, "docs/tutorial.md"), part)
	}
}

// A block may show only some sections of a job.
func TestJobsFitTheSchema(t *testing.T) {
	schema, err := jsonschema.NewCompiler().Compile("../examples/job.schema.json")
	require.NoError(t, err)
	for _, page := range written(t) {
		for _, text := range matches("(?s)```yaml\n(.*?)```", read(t, page)) {
			job := map[string]any{"policy": "tinylm"}
			require.NoError(t, yaml.Unmarshal([]byte(text), &job), "%s:\n%s", page, text)
			assert.NoError(t, schema.Validate(job), "%s:\n%s", page, text)
		}
	}
}

// Users copy these files.
func TestExamplesAreFitToCopy(t *testing.T) {
	for _, name := range slices.Concat(written(t), files(t, "{examples,cmd/internal/cli/quickstart,cmd/internal/cli/newenv}/**/*.{py,yaml,md}"), []string{"README.md"}) {
		text := read(t, name)
		assert.Empty(t, matches(`(?:^|[^.\w])((?:eval|exec)\(.*)`, text), "%s runs a text as code", name)
		assert.Empty(t, matches("(?:^|[^`])(kind: vllm)", text), "%s: write kind: server", name)
	}
}

func TestTablesAreComplete(t *testing.T) {
	for _, c := range []struct{ page, source, pattern string }{
		{"docs/development.md", "cmd/*.go", `\nfunc (Register\w+)`},
		{"docs/reference/formats.md", "dataset/schema.go", `(?:Name:|Column +=) "(\w+)"`},
		{"docs/reference/formats.md", "dataset/manifest.go", `json:"(\w+)`},
		{"docs/reference/formats.md", "dataset/metadata.go", `"focus\.(\w+)"`},
		{".github/DEPENDENCIES.md", "go.mod", `(?m)^\t(\S+) v\S+$`},
	} {
		var names []string
		for _, file := range files(t, c.source) {
			names = append(names, matches(c.pattern, read(t, file))...)
		}
		require.NotEmpty(t, names, c.source)
		assert.Subset(t, matches("`([\\w./-]+)`", read(t, c.page)), names, c.page)
	}
}

// The glossary has the words to use. Released names keep these words, so code and the targets of links may have them.
func TestPagesUseTheWordsOfTheField(t *testing.T) {
	const replaced = `(?i)\b(pictures?|mend(?:s|ed|ing)?|cure[sd]?|retold|retell(?:s|ing)?|embedded\s+engines?|data\s+sets?)\b`
	for _, page := range append(written(t), "README.md") {
		if page == "docs/reference/glossary.md" {
			continue
		}
		prose := without("(?s)```.*?```|`[^`\n]*`|\\]\\([^)\\s]+\\)", read(t, page))
		assert.Empty(t, matches(replaced, prose), page)
	}
}
