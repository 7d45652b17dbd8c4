package sandbox_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/testkit/slowtest"
)

func TestAProjectThatIsItsOwnVirtualEnvironmentStaysHidden(t *testing.T) {
	slowtest.NeedAnyPython(t)
	project, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	out, err := exec.Command("python3", "-m", "venv", "--without-pip", project).CombinedOutput()
	require.NoError(t, err, "%s", out)
	packages, err := filepath.Glob(project + "/lib/*/site-packages")
	require.NoError(t, err)
	require.Len(t, packages, 1)

	found, err := sandbox.FindPython(t.Context(), project+"/bin/python")
	require.NoError(t, err)
	require.Contains(t, found.ImportedPackages, packages[0])
	require.Subset(t, found.InterpreterPaths(), []string{found.RealExecutable, packages[0]})
	require.Subset(t, found.ShellPaths(), []string{found.RealExecutable, project + "/bin", project + "/lib", project + "/pyvenv.cfg"})
	for _, path := range append(found.InterpreterPaths(), found.ShellPaths()...) {
		require.False(t, strings.HasPrefix(project+"/", path+"/"), "%s holds the project", path)
	}
}

func TestAMissingPythonNamesTheKey(t *testing.T) {
	_, err := sandbox.FindPython(t.Context(), "no-such-python")
	require.ErrorIs(t, err, exec.ErrNotFound)
	require.ErrorContains(t, err, "python.interpreter")
}
