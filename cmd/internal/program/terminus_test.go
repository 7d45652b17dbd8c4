package program

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestThePythonOfAScriptIsFound(t *testing.T) {
	mounted := []string{"/copy/ld.so", "/copy/python3", "-B"}
	require.Equal(t, mounted, pythonOf([]string{"/copy/ld.so", "/copy/python3", "-B", "/venv/bin/harbor"}))
	require.Equal(t, mounted, pythonOf(mounted))

	// In an image, the first line of the script names it.
	script := filepath.Join(t.TempDir(), "harbor")
	slowtest.WriteExecutable(t, script, "#!/usr/bin/env echo\n")
	words := append(pythonOf([]string{script}), "terminus.py", "a  b")
	printed, err := exec.CommandContext(t.Context(), words[0], words[1:]...).Output()
	require.NoError(t, err)
	require.Equal(t, "terminus.py a  b\n", string(printed))
}
