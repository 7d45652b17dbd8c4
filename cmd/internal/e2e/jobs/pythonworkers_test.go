package jobs

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestAJobHasNoMorePythonWorkersThanRollouts(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(8))
	reward := filepath.Join(t.TempDir(), "score.py")
	code := "with open(__file__ + '.imports', 'a') as f:\n    f.write('x')\n\ndef score(response):\n    return len(response)\n"
	require.NoError(t, os.WriteFile(reward, []byte(code), 0o600))
	file := jobFile(t, "tasks: {path: "+repository+"/examples/questions/tasks.jsonl, count: 2}\nreward: "+reward+
		"\npolicy: tinylm\nsearch: {kind: group, size: 2}\nagent: {max_tokens: 4}\n")
	ran(t, file, "--out", newDir(t))
	imports, err := os.ReadFile(reward + ".imports")
	require.NoError(t, err)
	require.Len(t, imports, 4)
}
