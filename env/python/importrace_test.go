package python

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
)

const importing = `import builtins, importlib, pathlib, sys, threading
from concurrent.futures import ThreadPoolExecutor

builtins.meet = threading.Barrier(2).wait
for name, text in {
    "site-packages/slow": "meet(); meet(); value = 1",
    "site-packages/left": "import importlib; meet(); importlib.import_module('right')",
    "site-packages/right": "import importlib; meet(); importlib.import_module('left')",
    "site-packages/library": "import shadow; value = 1",
    "by_model/shadow": "import library; library.value",
    "by_model/circle": "import circle; circle.value",
    "by_model/own": "meet(); meet(); value = 1",
}.items():
    path = pathlib.Path(__file__).parent / f"{name}.py"
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    sys.path.append(str(path.parent))

class Tools:
    def reset(self):
        pass

    def get_reward(self):
        return 0

    def peek(self, name: str) -> str:
        """Reads a module that another thread imports, as the openai SDK does with httpx."""
        threading.Thread(target=importlib.import_module, args=[name]).start()
        meet()
        try:
            return sys.modules[name].value
        finally:
            meet()

    def cross(self) -> str:
        """Lets two threads import each other's module."""
        builtins.meet = threading.Barrier(2, action=lambda: setattr(builtins, "meet", int)).wait
        with ThreadPoolExecutor(2) as threads:
            return str(list(threads.map(importlib.import_module, ["left", "right"])))

    def load(self, name: str) -> str:
        """Imports a file that the model may have written."""
        return str(importlib.import_module(name))

    def complain(self, text: str) -> str:
        """Raises a text of the model."""
        raise AttributeError(text)
`

func TestAnImportInAnotherThreadIsNoMistakeOfTheModel(t *testing.T) {
	slowtest.Mark(t)
	w := open(t, newHost(t, 1, time.Minute), EnvConfig{Path: file(t, "env.py", importing)})
	for _, c := range []struct{ tool, arguments string }{
		{"load", `{"name": "circle"}`},
		{"load", `{"name": "library"}`},
		{"peek", `{"name": "own"}`},
		{"complain", `{"text": "partially initialized module 'json'"}`},
	} {
		shown := use(t, w, begin(t, w, boxTask(0)), c.tool, c.arguments)
		assert.Contains(t, shown, "partially initialized module")
	}
	for _, c := range []struct{ tool, arguments, text string }{
		{"peek", `{"name": "slow"}`, "partially initialized module 'slow'"},
		{"cross", `{}`, "deadlock detected"},
	} {
		_, err := playOne(t, w, calls(c.tool, c.arguments))
		require.ErrorContains(t, err, c.text)
		assert.Equal(t, blame.Outage, blame.Of(err), c.tool)
	}
}
