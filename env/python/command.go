package python

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"sync"

	files "focus/python"
)

// workerSource returns the texts of the worker's modules, as JSON. The key of focus_worker/runtime/calls.py is
// "focus_worker/runtime.calls.py", because focus_rollouts finds a module in that way when it runs the worker in its
// own process.
var workerSource = sync.OnceValue(func() []byte {
	texts := map[string]string{}
	// Nothing here can fail: the files are part of the program.
	_ = fs.WalkDir(files.Worker, ".", func(path string, entry fs.DirEntry, _ error) error {
		if entry.IsDir() {
			return nil
		}
		text, _ := files.Worker.ReadFile(path)
		top, inner, _ := strings.Cut(path, "/")
		if folder, ok := strings.CutSuffix(inner, "/__init__.py"); ok {
			// The loaders know no subpackages. To Python, each module with a path is one.
			inner = folder + ".py"
			text = append(text, "__path__ = []\n"...)
		}
		texts[top+"/"+strings.ReplaceAll(inner, "/", ".")] = string(text)
		return nil
	})
	source, _ := json.Marshal(texts)
	return source
})

// boot reads the worker's source from standard input. It takes no byte more, because frames
// follow. Old versions of Python must be able to read it.
//
// Python puts the working directory first in sys.path. There a file such as json.py would
// replace a module that the worker imports, so the worker puts it there afterwards.
//
// Tests start thousands of workers. With FOCUS_TEST_BYTECODE, these share their compiled source in that folder.
// It is read before any code of the user runs, because the worker watches which files that code opens.
//
// Imports free almost nothing, so the garbage collector waits for their end, and then skips what they have made.
const boot = `import gc, os, sys
gc.disable()
if sys.version_info < (3, 12):
    sys.exit("focus needs Python 3.12 or later, and %%s is Python %%d.%%d. Set python.interpreter to a newer one"
        %% ((sys.executable,) + sys.version_info[:2]))
if sys.path[0] == "":
    del sys.path[0]
sys.path.insert(0, "<focus worker>")
source = b""
while len(source) < %[1]d:
    piece = os.read(0, %[1]d - len(source))
    if not piece:
        sys.exit()
    source += piece
import importlib.machinery, importlib.util, json, marshal
texts = json.loads(source)
def compiled(file):
    return compile(texts[file], "<focus>/" + file, "exec")
def shared(folder):
    path = os.path.join(folder, importlib.util.source_hash(source).hex() + "-" + str(sys.flags.optimize))
    try:
        if not os.path.exists(path):
            with open(path + "." + os.urandom(8).hex(), "wb") as new:
                marshal.dump({file: compiled(file) for file in texts}, new)
            os.replace(new.name, path)
        with open(path, "rb") as stored:
            return marshal.loads(stored.read())
    except OSError:
        return {}
codes = shared(os.environ["FOCUS_TEST_BYTECODE"]) if os.environ.get("FOCUS_TEST_BYTECODE") else {}
class Worker:
    def find_spec(self, name, path=None, target=None):
        file = name.replace(".", "/", 1) + (".py" if "." in name else "/__init__.py")
        if file in texts:
            return importlib.machinery.ModuleSpec(name, self, origin=file, is_package="." not in name)
    def create_module(self, spec):
        return None
    def exec_module(self, module):
        file = module.__spec__.origin
        exec(codes.get(file) or compiled(file), vars(module))
sys.meta_path.insert(0, Worker())
wire = importlib.import_module("focus_worker.wire")
gc.freeze()
gc.enable()
wire.main()
`

// lookUp finds the interpreter.
func lookUp(interpreter string) (string, error) {
	program, err := exec.LookPath(interpreter)
	if err != nil {
		return "", fmt.Errorf("the interpreter cannot be started: %w. Set python.interpreter to the Python that has your packages, such as .venv/bin/python", err)
	}
	return program, nil
}

// command starts a worker. Its first input must be workerSource.
func command(program string) *exec.Cmd {
	c := exec.Command(program, "-c", fmt.Sprintf(boot, len(workerSource())))
	// With other values the order of sets, and so a reward, could differ between two workers.
	// A worker has one core, so libraries for numbers must not start a thread for each core.
	c.Env = append([]string{"OMP_NUM_THREADS=1"}, os.Environ()...)
	c.Env = append(c.Env, "PYTHONHASHSEED=0")
	return c
}
