package python

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
)

// shortHost makes each call of focus_sandbox find the host short.
const shortHost = `
import focus_sandbox

class ShortHost(focus_sandbox._server.Server):
    def __init__(self):
        self.pid = focus_sandbox.os.getpid()

    def ask(self, op, body, data):
        return {"Error": {"Kind": "short", "Text": "no memory left"}}, b""

focus_sandbox._server.Server = ShortHost
`

// catchesAll is a reward that gives 0 for any error. It needs a sandbox unless the reply is "calm".
const catchesAll = shortHost + `
from concurrent.futures import ThreadPoolExecutor

def _test():
    try:
        focus_sandbox.Sandbox()
    except Exception:
        return 0.0

def compute_score(data_source, solution_str, ground_truth, extra_info=None):
    if solution_str == "calm":
        return 1.0
    if solution_str == "pool":
        with ThreadPoolExecutor() as pool:
            return pool.submit(_test).result()
    return _test()
`

func TestCodeThatCatchesAShortageGivesNoReward(t *testing.T) {
	slowtest.Mark(t)
	r := load(t, newHost(t, 1, 0), catchesAll)
	for _, c := range []struct {
		name, reply string
		want        any
	}{
		{"in the call", "call", blame.Neighbour},
		{"in a thread of the user", "pool", blame.Neighbour},
		{"a later call is not hit", "calm", 1.0},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, []any{c.want}, results(t, r.Score(t.Context(), samples(c.reply))))
		})
	}
}

// The model would otherwise read the error as the result of its tool, and play on.
func TestAShortageInAToolEndsTheRollout(t *testing.T) {
	slowtest.Mark(t)
	const class = shortHost + `
class Shell:
    def reset(self, **row):
        pass

    def run(self) -> str:
        """Runs the program."""
        return focus_sandbox.Sandbox().run("true").output
`
	w := open(t, newHost(t, 1, 0), EnvConfig{Path: file(t, "shell.py", class), Name: "Shell"})
	_, err := playOne(t, w, calls("run", "{}"))
	assert.True(t, blame.IsShortage(err), err)
}
