package engine

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Each Go program that runs the engine compiles all of its imports. The program of the README may have 450, and its
// policy and environment need some of them.
func TestTheEngineImportsFewPackages(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	require.NoError(t, err)
	all := strings.Fields(string(out))
	require.Contains(t, all, "focus/agent")

	const advice = "give the engine a value or a small interface in place of the import"
	assert.LessOrEqual(t, len(all), 425, advice)
	for _, heavy := range []string{"focus/internal/sandbox", "focus/internal/client/downloads"} {
		assert.NotContains(t, all, heavy, advice)
	}
}
