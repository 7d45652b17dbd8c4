package jobs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
)

const equalGame = `class Game:
    def reset(self, answer, **row):
        self.answer = answer
        return "?"

    def step(self, reply):
        return "", float(reply == self.answer), True
`

const equalReward = `def score(response, answer):
    return float(response == answer)
`

// equalProgram fails unless it gets the reply as it was sampled.
const equalProgram = `import json, urllib.request

async def play(row, base_url, api_key):
    body = json.dumps({"model": "policy", "messages": [{"role": "user", "content": "?"}]}).encode()
    request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
    assert json.load(urllib.request.urlopen(request))["choices"][0]["message"]["content"] == row["sampled"]
`

func TestAReplyEqualsItsAnswer(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"game.py": equalGame, "equal.py": equalReward, "agent.py": equalProgram} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	const body = "    y = 2 * x\n    return y\n"
	for _, c := range []struct{ name, sampled, answer string }{
		{"a line break", "Lima\n", "Lima"},
		{"one space", " Lima", "Lima"},
		{"an indented body", body, body},
	} {
		for _, reader := range []struct{ name, keys string }{
			{"an environment", "env: game.py"},
			{"a reward", "reward: equal.py"},
			{"the reward of a program", "reward: equal.py, player: {kind: program, path: agent.py}"},
		} {
			t.Run(c.name+"/"+reader.name, func(t *testing.T) {
				r := cmd.Builtin()
				cmd.RegisterPolicy(r, "script", "", func(none) (policy.Policy, error) { return scripted.New(scripted.Say(c.sampled)), nil })
				row := fmt.Appendf(nil, `{"prompt": "?", "sampled": %q, "answer": %q}`, c.sampled, c.answer)
				require.NoError(t, os.WriteFile("tasks.jsonl", row, 0o600))
				text := "{tasks: tasks.jsonl, policy: script, parser: hermes, search: {size: 1}, " + reader.keys + "}"
				require.NoError(t, os.WriteFile("job.yaml", []byte(text), 0o600))
				var out, errs bytes.Buffer
				require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), r, []string{"run", "job.yaml", "--json", "--out", newDir(t)}, &out, &errs), errs.String())
				var sum job.Summary
				require.NoError(t, json.Unmarshal(out.Bytes(), &sum))
				require.Zero(t, sum.Failed, "%v", sum.Failures)
				require.EqualValues(t, 1, sum.Reward, errs.String())
			})
		}
	}
}
