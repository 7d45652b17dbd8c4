package sandbox

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

//go:embed describe_python.py
var describePython string

// HostPython is what a Python on the host says about its files, so that a sandbox can mount or copy them. A real path
// has no symbolic links.
//
// Its methods never name a whole prefix. A project can be its own virtual environment, and its prefix then also holds
// the tasks with their answers.
type HostPython struct {
	// Version has the major and the minor number.
	Version []int
	// Executable is sys.executable, and RealExecutable is its real path.
	Executable, RealExecutable string
	// Links are the paths by which Executable leads to the program, when it is a symbolic link.
	Links []string
	// Prefix is the virtual environment, if there is one. BasePrefix is the Python that it was made from.
	Prefix, BasePrefix, RealBasePrefix string
	// Stdlib is the real path of the standard library. PlatLibDir is sys.platlibdir: lib or lib64.
	Stdlib, PlatLibDir string
	// SitePackages are the real paths of the folders for installed packages, without the user's.
	SitePackages []string
	// ImportedPackages are the folders of packages in sys.path, in its order. After [FindPythonWithUserSite], the
	// user's can be among them.
	ImportedPackages []string
}

// FindPython asks a Python in isolated mode, in which it ignores the user's packages and variables such as PYTHONPATH.
func FindPython(ctx context.Context, interpreter string) (HostPython, error) {
	var found HostPython
	if err := runJSON(exec.CommandContext(ctx, interpreter, "-I", "-c", describePython), &found); err != nil {
		return found, fmt.Errorf("ask %s for its folders: %w. Set python.interpreter to a Python, such as .venv/bin/python", interpreter, err)
	}
	return found, nil
}

// FindPythonWithUserSite asks a Python as the user would start it, so the packages of `pip install --user` count.
// It runs in the folder dir, which must hold no Python modules.
func FindPythonWithUserSite(ctx context.Context, interpreter, dir string) (HostPython, error) {
	cmd := exec.CommandContext(ctx, interpreter, "-c", describePython)
	cmd.Dir = dir
	var found HostPython
	err := runJSON(cmd, &found)
	return found, err
}

// runJSON runs a script and decodes what it prints into result. An error has the script's standard error.
func runJSON(cmd *exec.Cmd, result any) error {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, result)
	}
	if err != nil {
		return fmt.Errorf("%w %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return nil
}

// InterpreterPaths returns what a sandbox needs to start RealExecutable, with RealBasePrefix as PYTHONHOME,
// and to import from SitePackages.
func (p HostPython) InterpreterPaths() []string {
	libraries := joinEach([]string{p.RealBasePrefix, p.BasePrefix}, "lib", "lib64")
	return slices.Concat([]string{p.RealExecutable}, existingPaths(libraries), p.SitePackages)
}

// ShellPaths returns what a sandbox needs so that a shell can start Executable and the programs beside it, such as pytest.
func (p HostPython) ShellPaths() []string {
	prefixes := []string{p.Prefix, p.BasePrefix, filepath.Dir(filepath.Dir(p.RealExecutable))}
	folders := joinEach(prefixes, "bin", "lib", "lib64", "pyvenv.cfg")
	return existingPaths(slices.Concat(folders, []string{p.RealExecutable}, p.Links, []string{p.Executable}))
}

// joinEach returns each name in each folder.
func joinEach(folders []string, names ...string) (paths []string) {
	for _, folder := range folders {
		for _, name := range names {
			paths = append(paths, filepath.Join(folder, name))
		}
	}
	return paths
}

// existingPaths drops the paths that do not exist.
func existingPaths(paths []string) []string {
	return slices.DeleteFunc(paths, func(path string) bool {
		_, err := os.Stat(path)
		return err != nil
	})
}
