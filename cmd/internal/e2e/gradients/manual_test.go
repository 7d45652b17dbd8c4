package gradients

import (
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/kinds"
)

const (
	repository = "../../../.."
	tablePage  = "docs/reference/gradients.md"
)

func readPage(t testing.TB, page string) string {
	text, err := fs.ReadFile(os.DirFS(repository), page)
	require.NoError(t, err)
	return string(text)
}

// statedVerdicts returns the verdict that the manual gives each method.
func statedVerdicts(t *testing.T) map[string]string {
	verdicts := map[string]string{}
	table := regexp.MustCompile(`(?m)^\| method \| verdict \|.*\n.*\n((?:\|.*\n)+)`)
	for _, found := range table.FindAllStringSubmatch(readPage(t, tablePage), -1) {
		for row := range strings.Lines(found[1]) {
			cells := strings.Split(row, "|")
			verdicts[strings.TrimSpace(cells[1])] = strings.TrimSpace(cells[2])
		}
	}
	return verdicts
}

// functionsOf returns the source of each Python function and class of a page.
func functionsOf(t *testing.T, page string) []string {
	return regexp.MustCompile(`(?m)^(?:async def|def|class) .*\n(?:\n* +.*\n)+`).FindAllString(readPage(t, page), -1)
}

func functionOf(t *testing.T, page, name string) string {
	for _, source := range functionsOf(t, page) {
		if strings.Contains(source, "def "+name+"(") {
			return source
		}
	}
	t.Fatalf("%s has no function %s", page, name)
	return ""
}

func anyTrial(t *testing.T, matches func(trial) bool) bool {
	return slices.ContainsFunc(methods(t), func(m method) bool { return slices.ContainsFunc(m.trials, matches) })
}

func TestTheTableListsTheMethodsThatAreMeasured(t *testing.T) {
	var measured []string
	for _, m := range methods(t) {
		measured = append(measured, m.name)
	}
	assert.ElementsMatch(t, measured, slices.Collect(maps.Keys(statedVerdicts(t))))
}

func TestEachBuiltInSearchIsMeasuredWithItsDefaultEstimator(t *testing.T) {
	for _, kind := range kinds.Builtin().Strategies.Kinds() {
		alone := regexp.MustCompile(`^search: (` + kind + `|\{kind: ` + kind + `,.*)$`)
		found := anyTrial(t, func(tr trial) bool { return alone.MatchString(tr.keys) })
		assert.True(t, found, "add the search %s to builtInSearches and to %s", kind, tablePage)
	}
}

func TestEachSearchOfTheGuidesIsMeasured(t *testing.T) {
	guides, err := fs.Glob(os.DirFS(repository), "docs/guides/*.md")
	require.NoError(t, err)
	for _, page := range append(guides, "README.md", "docs/tutorial.md", "docs/concepts.md") {
		for _, source := range functionsOf(t, page) {
			if !strings.Contains(source, ".expand(") {
				continue
			}
			found := anyTrial(t, func(tr trial) bool { return strings.Contains(tr.python, source) })
			assert.True(t, found, "add this search of %s to pythonSearches and to %s:\n%s", page, tablePage, source)
		}
	}
}
