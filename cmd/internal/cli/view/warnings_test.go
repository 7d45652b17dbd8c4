package view

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
)

func TestWarningsAreListedAsText(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 2})
	require.NoError(t, rundir.WriteWarnings(nil, dir, notice.ToolError.Each("no city <b>Rome</b>\nTraceback", "no road")))
	_, page := get(t, serve(t, Config{Runs: []string{dir}}), "/01234567/")
	assert.Contains(t, page, "no city &lt;b&gt;Rome&lt;/b&gt; [tool-error]")
	assert.Contains(t, page, "no road [tool-error]")
	assert.NotContains(t, page, "Traceback")
}
