package notice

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
)

// sources returns the lines of each Go file that can have to do with warnings, without tests and comments.
func sources(t *testing.T) map[string]string {
	t.Helper()
	root := os.DirFS("../../..")
	words := []string{"arn", "WARN", "og.Print", "ogger.Print", "notice.", "define("} // regular expressions are slow
	all := map[string]string{}
	require.NoError(t, fs.WalkDir(root, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(root, name)
		for line := range strings.Lines(string(text)) {
			hasWord := slices.ContainsFunc(words, func(word string) bool { return strings.Contains(line, word) })
			if hasWord && !strings.HasPrefix(strings.TrimSpace(line), "//") {
				all[name] += line
			}
		}
		return err
	}))
	return all
}

func TestNoWarningGoesAroundTheChannel(t *testing.T) {
	all := sources(t)
	for _, way := range []struct {
		name, pattern, example string
		allowedIn              []string
	}{
		{"a printed line", "[\"`](focus: )?(warning|WARNING):", `fmt.Fprintln(w, "warning:", text)`, []string{"cmd/internal/cli/progress.go", "internal/fault/notice/writer.go"}},
		{"a log", `[lL]og(ger)?\.(Warn|Print)`, `slog.Warn("slow")`, nil},
		{"a callback", `[wW]arn\w* +func\((\w+ )?string\)`, "Warn func(string)", nil},
		{"a flag against repeats", `[wW]arned\w* +(bool|atomic\.Bool|sync\.Once)`, "warnedOfSize atomic.Bool", nil},
		{"a code without cause and cure", `notice\.Code\{[^}]`, `notice.Code{Name: "new"}`, nil},
	} {
		t.Run(way.name, func(t *testing.T) {
			pattern := regexp.MustCompile(way.pattern)
			require.Regexp(t, pattern, way.example)
			var found []string
			for name, text := range all {
				if pattern.MatchString(text) {
					found = append(found, name)
				}
			}
			assert.ElementsMatch(t, way.allowedIn, found, "give the warning a code, and pass it to the job's channel")
		})
	}
}

func TestEachCodeIsGivenSomewhere(t *testing.T) {
	all := strings.Join(slices.Collect(maps.Values(sources(t))), "")
	declared := regexp.MustCompile(`(\w+) = define\("([^"]+)"`).FindAllStringSubmatch(all, -1)
	require.Len(t, declared, len(Catalogue()))
	used := regexp.MustCompile(`notice\.\w+`).FindAllString(all, -1)
	python := strings.Join(slices.Collect(maps.Values(pythonSources(t))), "")
	for _, code := range declared {
		inPython := code[1] == "_" && strings.Contains(python, `"`+code[2]+`"`)
		assert.True(t, inPython || slices.Contains(used, "notice."+code[1]), "nothing gives the code %s", code[2])
	}
}

// pythonSources returns the text of each module of the Python package.
func pythonSources(t *testing.T) map[string]string {
	t.Helper()
	root := os.DirFS("../../../python/focus_rollouts")
	all := map[string]string{}
	require.NoError(t, fs.WalkDir(root, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".py") {
			return err
		}
		text, err := fs.ReadFile(root, name)
		all[name] = string(text)
		return err
	}))
	return all
}

func TestPythonWarnsInOnePlaceWithKnownCodes(t *testing.T) {
	direct := regexp.MustCompile(`\bwarnings\.warn|from warnings import|import warnings as|\.warning(_once)?\(`)
	coded := regexp.MustCompile(`(?:warn\(|_refuse_unless_named\([^,]*,)\s*f?"([^"]*)"`)
	var places, codes []string
	for name, text := range pythonSources(t) {
		if direct.MatchString(text) {
			places = append(places, name)
		}
		for _, call := range coded.FindAllStringSubmatch(text, -1) {
			codes = append(codes, call[1])
		}
	}
	assert.Equal(t, []string{"_protocol/_warnings.py"}, places)
	assert.Contains(t, codes, "credit-lost")
	assert.Subset(t, Names(), codes)
}

func TestPythonStopsAtTheCodesThatTheCatalogueStopsAt(t *testing.T) {
	modules := pythonSources(t)
	list := regexp.MustCompile(`(?s)REFUSALS = frozenset\((.*?)\)`).FindStringSubmatch(modules["_protocol/_warnings.py"])
	require.NotNil(t, list)
	all := strings.Join(slices.Collect(maps.Values(modules)), "")
	for _, e := range Catalogue() {
		if quoted := `"` + e.Code.Name + `"`; strings.Contains(all, quoted) {
			assert.Equal(t, e.Stops, strings.Contains(list[1], quoted), "REFUSALS in _protocol/_warnings.py and the code %s", e.Code)
		}
	}
}
