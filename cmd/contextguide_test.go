package cmd

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// docs/guides/context.md names every context manager and trigger. Its examples are valid job
// sections, and its Go code is that of example_test.go.
func TestTheContextGuideIsCurrent(t *testing.T) {
	b, err := os.ReadFile("../docs/guides/context.md")
	require.NoError(t, err)
	guide := string(b)
	r := Builtin()
	for _, kind := range append(r.Managers.Kinds(), r.Triggers.Kinds()...) {
		require.Contains(t, guide, "`"+kind+"`")
	}

	blocks := regexp.MustCompile("(?s)```(yaml|go)\n(.*?)```").FindAllStringSubmatch(guide, -1)
	require.Len(t, blocks, 3)
	example, err := os.ReadFile("example_test.go")
	require.NoError(t, err)
	code := strings.ReplaceAll(string(example), "\t", "")
	for _, block := range blocks {
		if block[1] == "yaml" {
			_, err := manager(t, r, strings.TrimPrefix(block[2], "context:"))
			require.NoError(t, err)
			continue
		}
		for paragraph := range strings.SplitSeq(strings.ReplaceAll(block[2], "\t", ""), "\n\n") {
			require.Contains(t, code, strings.TrimSpace(paragraph))
		}
	}
}
