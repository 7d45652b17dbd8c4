package codetests

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"slices"
	"time"

	"focus/env/python"
	"focus/internal/sandbox"
)

var (
	//go:embed plain.py
	plainSource string
	//go:embed load.py
	loadSource string
	//go:embed reply.py
	replySource string
	//go:embed checker.py
	checkerSource string
	//go:embed source.py
	sourceSource string
	//go:embed plus.py
	plusSource string
	//go:embed suite.py
	suiteSource string
	//go:embed guard.py
	guardSource string
	//go:embed together.py
	togetherSource string
)

// prelude begins every script. The host's Python starts with -S, so that no .pth file runs. The prelude does the
// rest of what the module site would do: it defines exit and quit, and adds the folders of packages, which come
// as arguments. It also lets a reply print an integer of more than 4,300 digits, which Python 3.11 refuses.
const prelude = `import site, sys
site.setquit()
sys.path = [p for p in sys.path if p] + sys.argv[1:]
sys.argv = ["solution.py"]
getattr(sys, "set_int_max_str_digits", int)(0)
`

// ownBuiltins gives a script its own names for the builtins. Otherwise `builtins.exec = print` in a reply would pass any test.
const ownBuiltins = "from builtins import *\n"

var (
	programScript  = prelude + loadSource + "\nrun_program()"
	replyScript    = prelude + plainSource + loadSource + replySource + "\nserve()"
	checkerScript  = prelude + plainSource + sourceSource + plusSource + suiteSource + checkerSource + "\nserve_tests()"
	togetherScript = prelude + ownBuiltins + plainSource + loadSource + sourceSource + plusSource + suiteSource + guardSource + togetherSource + "\nrun_together()"
)

// interpreter is the job's Python, as a sandbox sees it.
type interpreter struct {
	// Program is the path or name of the interpreter. Home is its PYTHONHOME, or empty for the Python in the image of a
	// sandbox.command.
	Program, Home string
	// Packages are the folders of the interpreter's installed packages. Mounts has all paths of the host that it needs.
	Packages, Mounts []string
}

// chooseInterpreter returns the Python of a job.
func chooseInterpreter(ctx context.Context, py python.Config, boxes sandbox.Config) (interpreter, error) {
	if len(boxes.Command) > 0 || boxes.Harbor != nil {
		// These sandboxes have an image of their own, and the Python of that image is used.
		return interpreter{Program: "python3"}, nil
	}
	return findInterpreter(ctx, cmp.Or(py.Interpreter, os.Getenv("FOCUS_PYTHON"), "python3"))
}

// findInterpreter asks a Python interpreter on the host for its version and its folders.
func findInterpreter(ctx context.Context, name string) (interpreter, error) {
	found, err := sandbox.FindPython(ctx, name)
	if err != nil {
		return interpreter{}, err
	}
	if slices.Compare(found.Version, []int{3, 9}) < 0 {
		return interpreter{}, fmt.Errorf("%s is too old: focus needs Python 3.9 or newer. Set python.interpreter to a Python, such as .venv/bin/python", name)
	}
	return interpreter{
		Program:  found.RealExecutable,
		Home:     found.RealBasePrefix,
		Packages: found.SitePackages,
		Mounts:   found.InterpreterPaths(),
	}, nil
}

// inImage reports whether the Python comes from the sandbox's image, and not from the host.
func (p interpreter) inImage() bool { return p.Home == "" }

// spec describes a sandbox in which the Python runs.
func (p interpreter) spec() sandbox.Spec {
	if p.inImage() {
		return sandbox.Spec{Image: sandbox.Image{Dir: "/app"}}
	}
	return sandbox.Spec{ReadOnlyMounts: p.Mounts}
}

// command returns the command that runs a Python script with this interpreter in a sandbox.
func (p interpreter) command(source string, limit time.Duration) sandbox.Cmd {
	// A solution must get the same reward on each machine. So the order of a set is fixed, and numpy starts
	// no thread for each core, whose CPU time would count against the limit.
	env := []string{"PYTHONHASHSEED=0", "PYTHONUTF8=1", "OMP_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1"}
	args := []string{p.Program}
	if !p.inImage() {
		// The host's Python starts outside of its virtual environment, so it is told where its files are.
		args = append(args, "-S")
		env = append(env, "PYTHONHOME="+p.Home, "LD_LIBRARY_PATH="+p.Home+"/lib")
	}
	args = append(args, "-B", "-c", source)
	args = append(args, p.Packages...)
	return sandbox.Cmd{Args: args, Env: env, Time: limit}
}
