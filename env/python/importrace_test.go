package python

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/blame"
	"focus/internal/slowtest"
)

const importing = `import builtins, importlib, pathlib, sys, threading
from concurrent.futures import ThreadPoolExecutor

builtins.meet = threading.Barrier(2).wait
made = pathlib.Path(__file__).with_name("made")
made.mkdir(exist_ok=True)
sys.path.append(str(made))
for name, text in {
    "slow": "meet(); meet(); value = 1",
    "left": "import importlib; meet(); importlib.import_module('right')",
    "right": "import importlib; meet(); importlib.import_module('left')",
    "circle": "import circle; circle.value",
    "summed": "import summed; sum(summed.value for _ in 'a')",
    "wrapped": "import wrapped\ndef f():\n try: wrapped.value\n except AttributeError: raise ValueError('no value')\nf()",
}.items():
    (made / f"{name}.py").write_text(text)

class Tools:
    def reset(self):
        pass

    def get_reward(self):
        return 0

    def peek(self) -> str:
        """Reads a module that another thread imports, as the openai SDK does with httpx."""
        threading.Thread(target=importlib.import_module, args=["slow"]).start()
        meet()
        try:
            return sys.modules["slow"].value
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
	for _, c := range []struct{ tool, text string }{
		{"peek", "partially initialized module 'slow'"},
		{"cross", "deadlock detected"},
	} {
		_, err := playOne(t, w, calls(c.tool, `{}`))
		require.ErrorContains(t, err, c.text)
		assert.Equal(t, blame.Outage, blame.Of(err), c.tool)
	}
	for _, c := range []struct{ tool, arguments, shown string }{
		{"load", `{"name": "circle"}`, "partially initialized module 'circle'"},
		{"load", `{"name": "summed"}`, "partially initialized module 'summed'"},
		{"load", `{"name": "wrapped"}`, "no value"},
		{"complain", `{"text": "partially initialized module 'slow'"}`, "partially initialized"},
	} {
		assert.Contains(t, use(t, w, begin(t, w, boxTask(0)), c.tool, c.arguments), c.shown)
	}
}
