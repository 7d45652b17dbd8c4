package jobs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
)

// searchingAgent asks for embeddings if its prompt says so, before or after its reply, and does without them.
const searchingAgent = `import json, os, sys, urllib.error, urllib.request
def post(path, **body):
    try:
        urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + path, json.dumps(body).encode(), {"x-api-key": os.environ["OPENAI_API_KEY"]})).read()
    except urllib.error.HTTPError:
        pass
prompt = sys.stdin.read()
if prompt != "only":
    post("/chat/completions", messages=[{"role": "user", "content": prompt}])
if prompt != "plain":
    post("/embeddings", input="sum")
`

func TestARefusedRequestIsNoRewardAndStopsTheJob(t *testing.T) {
	slowtest.Mark(t)
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "script", "", func(none) (policy.Policy, error) { return scripted.New(scripted.Say("42")), nil })
	for _, c := range []struct {
		name, prompts, keys string
		scored, refused     int
		stops, resume       bool
	}{
		{name: "after three", prompts: "search plain only search plain plain plain plain plain plain", scored: 1, refused: 3, stops: true},
		{name: "at the end of a small job", prompts: "plain plain search", scored: 2, refused: 1, stops: true, resume: true},
		{name: "never", prompts: "search plain only search", keys: "run.give_up_after=-1", scored: 1, refused: 3},
		{name: "a route that the job lists", prompts: "search", keys: "player.ignore_fields=[/v1/embeddings]", scored: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			var rows strings.Builder
			for i, prompt := range strings.Fields(c.prompts) {
				fmt.Fprintf(&rows, `{"id": "%d", "prompt": %q, "answer": 42}`+"\n", i, prompt)
			}
			dir := t.TempDir()
			tasks, script := filepath.Join(dir, "tasks.jsonl"), filepath.Join(dir, "agent.py")
			require.NoError(t, os.WriteFile(tasks, []byte(rows.String()), 0o600))
			require.NoError(t, os.WriteFile(script, []byte(searchingAgent), 0o600))
			file := jobFile(t, fmt.Sprintf("{tasks: %q, player: {kind: program, command: [%q, %q]}, reward: number, policy: script, search: {size: 1}, run: {concurrency: 1}}", tasks, python, script))
			args := []string{"run", file, "--json", "--out", newDir(t)}
			if c.keys != "" {
				args = append(args, "--set", c.keys)
			}
			var out, errs bytes.Buffer
			code := cmd.Run(t.Context(), r, args, &out, &errs)
			var sum job.Summary
			require.NoError(t, json.Unmarshal(out.Bytes(), &sum), errs.String())
			assert.Equal(t, c.stops, code != cmd.ExitDone, errs.String())
			assert.EqualValues(t, c.scored, sum.Scored)
			assert.Equal(t, c.refused, sum.Gateway["refused./v1/embeddings"])
			assert.Zero(t, sum.Retries)
			assert.Equal(t, c.refused > 0, strings.Contains(errs.String(), "player.models"), errs.String())
			if !c.resume {
				return
			}
			out.Reset()
			code = cmd.Run(t.Context(), r, append(args, "--resume", "--set", "player.ignore_fields=[/v1/embeddings]"), &out, &errs)
			require.Equal(t, cmd.ExitDone, code, errs.String())
			require.NoError(t, json.Unmarshal(out.Bytes(), &sum))
			assert.EqualValues(t, 3, sum.Scored, "the resumed run plays the refused rollout again")
		})
	}
}
