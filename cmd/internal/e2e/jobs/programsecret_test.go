package jobs

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

const crashingAgent = `import json, os, sys, urllib.request
body = json.dumps({"messages": [{"role": "user", "content": "1+1?"}]}).encode()
urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", body, {"x-api-key": os.environ["OPENAI_API_KEY"]})).read()
sys.exit("{SERVICE_TOKEN} and {DB_PASSWORD} were refused at step 11".format(**os.environ))
`

func TestAShortSecretOfAProgramReachesNoFileAndChangesNoRow(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("agent.py", []byte(crashingAgent), 0o600))
	require.NoError(t, os.WriteFile("score.py", []byte("def score(response): return len(response)"), 0o600))
	require.NoError(t, os.WriteFile("tasks.jsonl", []byte(`{"prompt": "1+1?"}`), 0o600))
	file := jobFile(t, `{tasks: tasks.jsonl, policy: tinylm, reward: score.py, search: {size: 1}, agent: {max_tokens: 4}, python: {workers: 1},
		output: {compression: none}, player: {kind: program, command: [python3, agent.py], variables: [DB_PASSWORD, SERVICE_TOKEN]}}`)
	play := func(token, password string) dataset.Report {
		t.Setenv("SERVICE_TOKEN", token)
		t.Setenv("DB_PASSWORD", password)
		dir := newDir(t)
		code, _, said := focus(t, "run", file, "--out", dir)
		require.Equal(t, cmd.ExitDone, code, said)
		assert.Contains(t, said, "exit code 1: *** and *** were refused at step 11")
		require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			content, _ := os.ReadFile(path) // a folder has none
			assert.NotContains(t, string(content), token, path)
			return err
		}))
		report, err := dataset.Verify(dir)
		require.NoError(t, err)
		return report
	}
	// The password 1 is also in the prompt and in the exit code.
	assert.Equal(t, play("a-long-token-0123456789abcdefghij", "another-long-0123456789").Digest, play("Zq7-k", "1").Digest)
}
