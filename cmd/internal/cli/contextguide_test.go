package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/kinds"
)

// docs/guides/folds.md names every context manager and trigger. The Go code of its reference page is that of example_test.go.
func TestTheContextGuideIsCurrent(t *testing.T) {
	guide := checkedIn(t, "docs/*/folds.md")
	r := kinds.Builtin()
	for _, kind := range append(r.Managers.Kinds(), r.Triggers.Kinds()...) {
		require.Contains(t, guide, "`"+kind+"`")
	}

	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(guide, -1)
	require.Len(t, blocks, 2)
	example, err := os.ReadFile(repository + "/cmd/example_test.go")
	require.NoError(t, err)
	code := strings.ReplaceAll(string(example), "\t", "")
	for _, block := range blocks {
		for paragraph := range strings.SplitSeq(strings.ReplaceAll(block[1], "\t", ""), "\n\n") {
			require.Contains(t, code, strings.TrimSpace(paragraph))
		}
	}
}
