package jobs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
)

const methodGallery = repository + "/examples/methods"

// methodGalleryFiles returns the text of each file with this extension, by its name.
func methodGalleryFiles(t *testing.T, extension string) map[string]string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(methodGallery, "*"+extension))
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	texts := map[string]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		texts[filepath.Base(path)] = string(text)
	}
	return texts
}

// A method is NAME.py beside NAME.yaml. What only its job needs, such as an environment, is in a subfolder.
func TestMethodGalleryIsShortAndListed(t *testing.T) {
	prompts := regexp.MustCompile(`(?m)^[A-Z_]+ = ("""(?s:.*?)"""|".*")$`)
	filledLines := regexp.MustCompile(`\S.*`)
	readme := methodGalleryFiles(t, ".md")["README.md"]
	jobs := methodGalleryFiles(t, ".yaml")
	for name, code := range methodGalleryFiles(t, ".py") {
		lines := filledLines.FindAllString(prompts.ReplaceAllString(code, ""), -1)
		assert.LessOrEqual(t, len(lines), 40, "lines of %s", name)
		assert.Contains(t, jobs[strings.TrimSuffix(name, ".py")+".yaml"], name, "the job of the same name uses it")
		assert.True(t, strings.Contains(readme, "]("+name+")"), "README.md has no row for %s", name)
	}
}

func TestMethodGalleryRuns(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	hasCode := methodGalleryFiles(t, ".py")
	for name, text := range methodGalleryFiles(t, ".yaml") {
		t.Run(name, func(t *testing.T) {
			sum := ran(t, filepath.Join(methodGallery, name), "--out", newDir(t), "--set", "python.workers=1")
			require.Positive(t, sum.Scored)
			require.Zero(t, sum.Failed)
			switch code := hasCode[strings.TrimSuffix(name, ".yaml")+".py"]; {
			case strings.Contains(code, "c.write("):
				require.Greater(t, sum.Rows, sum.Rollouts, "a replaced text begins a row")
			case strings.Contains(code, "def compact("):
				require.Positive(t, sum.Folds.Count)
			}
			if strings.Contains(text, "value: leaf-mean") {
				require.NotEmpty(t, textsOfCode(sum, notice.GradientBiased))
			}
			if strings.Contains(text, "kind: scripted, path: archive/") {
				require.Positive(t, sum.Solved, "the script gets to its answer")
				require.Len(t, sum.Warnings, 1, "only that the replies are scripted")
			}
		})
	}
}
