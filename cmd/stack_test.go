package cmd

import (
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A caller says what it means. If its stack or its goroutine decided, a wrapper could change the rows.
func TestOnlyTheReportOfAPanicReadsTheStack(t *testing.T) {
	root := os.DirFS("..")
	require.NoError(t, fs.WalkDir(root, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		content, err := fs.ReadFile(root, name)
		text := string(content)
		for _, reader := range []string{"runtime.Caller", "runtime.Stack", "runtime.GoroutineProfile", `pprof.Lookup("goroutine`} {
			assert.False(t, strings.Contains(text, reader), "%s uses %s: let the caller say it in a field or an argument", name, reader)
		}
		if strings.Contains(text, "debug.Stack") {
			assert.True(t, strings.Contains(text, "recover()"), "%s uses debug.Stack, and recovers from no panic", name)
		}
		return err
	}))
}
