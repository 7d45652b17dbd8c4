package doctor_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
)

var update = flag.Bool("update", false, "write docs/reference/templates.md")

const modelsDoc = "../../../../docs/reference/templates.md"

// rewritesFile pins when each template rewrites the history. The page says only whether it does.
const rewritesFile = "testdata/rewrites.txt"

// problemsFile pins why a template does not play. The page only names it, because `focus doctor` says why.
const problemsFile = "testdata/problems.txt"

// The table in docs/reference/templates.md has the results for the golden templates. Each is tested with a
// tokenizer that has its markers.
func TestGoldenModels(t *testing.T) {
	if !*update {
		slowtest.Mark(t)
	}
	files, err := filepath.Glob(filepath.Join(goldens.Path(t, "chat", "templates"), "*.jinja"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	reports := map[string]doctor.Report{}
	var mu sync.Mutex
	t.Run("play", func(t *testing.T) {
		for _, f := range files {
			t.Run(filepath.Base(f), func(t *testing.T) {
				t.Parallel()
				r := examine(t, filepath.Base(f), doctor.Options{})
				mu.Lock()
				defer mu.Unlock()
				reports[modelName(f)] = r
			})
		}
	})
	text, err := os.ReadFile(modelsDoc)
	require.NoError(t, err)
	const begin, end = "<!-- begin table -->\n", "<!-- end table -->\n"
	before, rest, ok := strings.Cut(string(text), begin)
	require.True(t, ok)
	table, after, ok := strings.Cut(rest, end)
	require.True(t, ok)
	want := tables(reports)
	if *update {
		require.NoError(t, os.WriteFile(modelsDoc, []byte(before+begin+want+end+after), 0o644))
		require.NoError(t, os.WriteFile(rewritesFile, []byte(rewrites(reports)), 0o644))
		require.NoError(t, os.WriteFile(problemsFile, []byte(problems(reports)), 0o644))
		return
	}
	require.Equal(t, want, table, "update it with: .ci/generate")
	pinned, err := os.ReadFile(rewritesFile)
	require.NoError(t, err)
	require.Equal(t, string(pinned), rewrites(reports))
	pinned, err = os.ReadFile(problemsFile)
	require.NoError(t, err)
	require.Equal(t, string(pinned), problems(reports))
}

func problems(reports map[string]doctor.Report) string {
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		if r := reports[name]; !r.Plays() {
			fmt.Fprintf(&lines, "%s: %.240s\n", name, r.FirstProblem())
		}
	}
	return lines.String()
}

func rewrites(reports map[string]doctor.Report) string {
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		for _, rw := range reports[name].Rewrites {
			fmt.Fprintf(&lines, "%s: %s\n", name, rw.When())
		}
	}
	return lines.String()
}

// modelName returns the name of a template without its source.
func modelName(file string) string {
	name := strings.TrimSuffix(filepath.Base(file), ".jinja")
	where, model, _ := strings.Cut(name, "__")
	return strings.Trim(model, "_") + " (" + where + ")"
}

func tables(reports map[string]doctor.Report) string {
	names := slices.SortedFunc(maps.Keys(reports), func(a, b string) int {
		return cmp.Or(cmp.Compare(strings.ToLower(a), strings.ToLower(b)), cmp.Compare(a, b))
	})
	// Templates with the same result share a row. The keys are its other cells.
	plays := map[string][]string{}
	var fails []string
	n := 0
	for _, name := range names {
		r := reports[name]
		if !r.Plays() {
			fails = append(fails, name)
			continue
		}
		n++
		rewritten := "no"
		if len(r.Rewrites) > 0 {
			rewritten = "yes"
		}
		result := fmt.Sprintf("`%s` | %s | %s", r.Dialect, r.Result(), rewritten)
		plays[result] = append(plays[result], name)
	}
	return fmt.Sprintf("%d of %d templates work.\n\n| templates | parser | verdict | rewrites the history |\n|---|---|---|---|\n%s\nThese templates do not work, and `focus doctor` says why: %s.\n",
		n, len(reports), tableRows(plays), strings.Join(fails, ", "))
}

func tableRows(namesByResult map[string][]string) string {
	var rows strings.Builder
	for _, result := range slices.Sorted(maps.Keys(namesByResult)) {
		fmt.Fprintf(&rows, "| %s | %s |\n", strings.Join(namesByResult[result], ", "), result)
	}
	return rows.String()
}
