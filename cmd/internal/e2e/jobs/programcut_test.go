package jobs

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

// briefAgent allows a reply one token.
const briefAgent = `import json, os, urllib.request
body = {"messages": [{"role": "user", "content": "Add 40 and 2."}], "max_tokens": 1}
urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", json.dumps(body).encode(), {"x-api-key": os.environ["OPENAI_API_KEY"]})).read()
`

func TestTheWarningOfCutRepliesNamesTheLimitOfTheProgram(t *testing.T) {
	slowtest.Mark(t)
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}
	dir := t.TempDir()
	tasks, script := filepath.Join(dir, "tasks.jsonl"), filepath.Join(dir, "agent.py")
	require.NoError(t, os.WriteFile(tasks, []byte(`{"prompt": "Add 40 and 2.", "answer": 42}`), 0o600))
	require.NoError(t, os.WriteFile(script, []byte(briefAgent), 0o600))
	file := jobFile(t, fmt.Sprintf("{tasks: %q, player: {kind: program, command: [%q, %q]}, reward: number, policy: tinylm, search: {size: 1}}", tasks, python, script))
	var out, errs bytes.Buffer
	require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), cmd.Builtin(), []string{"run", file, "--out", newDir(t)}, &out, &errs), errs.String())
	require.Contains(t, errs.String(), "Raise the max_tokens that the program asks for")
}
