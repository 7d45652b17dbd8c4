package cluster

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
)

func TestAWorkerNeedsTheVariablesThatTheCodeUses(t *testing.T) {
	const code = `import acme; os.getenv("A_WEIGHT", 0); os.getenv("A_UNSET"); os.environ["HOME"]; sh("echo ${A_MODE}"); A_CONSTANT = 1`
	a := Assignment{Machine: python.Machine{Variables: variablesIn(code, []string{"A_WEIGHT", "A_MODE", "A_CONSTANT", "HOME", "ACME_API_KEY", "B_API_KEY"})}}
	t.Setenv("A_MODE", "")
	assert.ErrorContains(t, a.hasVariables(t.Context(), python.New(python.Config{})), "set ACME_API_KEY, A_WEIGHT here")
}

func TestTheOwnerListsItsPaths(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, fstest.MapFS{"cases/1.txt": {}, ".env": {}, "venv/pyvenv.cfg": {}}))
	assert.ElementsMatch(t, []string{dir + "/", dir + "/cases/", dir + "/cases/1.txt", dir + "/venv"}, pathsBelow([]string{dir, dir}, nil))
	named := pathsIn(`open(f"` + dir + `/cases/{n}.txt"); "` + dir + `/none"`)
	assert.Contains(t, named, dir+"/cases")
	assert.NotContains(t, named, dir+"/none")
}

func TestFilesHaveOnePathInALinkedFolder(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(dir, fstest.MapFS{"real/a.txt": {}}))
	require.NoError(t, os.Symlink("real", dir+"/link"))
	t.Chdir(dir + "/link")
	files := fileSet{}
	files.add("a.txt")
	assert.Equal(t, fileSet{dir + "/real/a.txt": 0}, files)
}
