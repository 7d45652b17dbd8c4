package jobs

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	forpython "focus/internal/sandbox/served"
	"focus/internal/testkit/slowtest"
)

// The file uses its sandbox while it is imported, so a failed assertion fails the load.
const usesASandbox = `import copy
from focus_sandbox import Sandbox

with Sandbox() as box:
    box.write("/app/a.py", "print(int(input()) + 1)")
    assert box.run("python3 a.py", input="1") == (0, "2\n", ""), box.run("python3 a.py", input="1")
    assert box.run("cat " + __file__).code == 1
    assert box.run("sleep 9", timeout=0.2).limit == "time"
    with copy.deepcopy(box) as fork:
        assert fork.run("rm a.py").code == 0
        assert box.read("/app/a.py").startswith(b"print")
    assert box.run("for i in 1 2 3; do head -c 600K /dev/zero >$i; done").limit == "broken"

def score(response, answer):
    return 1.0
`

func TestUsersPythonOpensASandbox(t *testing.T) {
	slowtest.Mark(t)
	h := sandboxtest.Host(t)
	slowtest.NeedPython(t)
	path := filepath.Join(t.TempDir(), "score.py")
	require.NoError(t, os.WriteFile(path, []byte(usesASandbox), 0o644))
	workers := python.New(python.Config{Workers: 1, Limit: time.Minute})
	workers.Environ = forpython.Environ(sandbox.Config{Dir: h.Dir, Limits: sandbox.Limits{Disk: 1 << 20}})
	_, err := workers.Reward(t.Context(), python.RewardConfig{Path: path})
	require.NoError(t, err)
	require.NoError(t, workers.Close())
}
