package jobs

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/testkit/slowtest"
)

const oneQuestionGym = `import sys, types

class Questions(list):
    def score_answer(self, answer, entry):
        return 0.0

def create_dataset(name, seed):
    return Questions([{"question": "Six?"}])

utils = sys.modules["reasoning_gym.utils"] = types.ModuleType("utils")
utils.SYSTEM_PROMPTS = {"default": "Answer."}
utils.extract_answer = str
`

const oneRequestProgram = `import json, urllib.request

async def play(row, base_url, api_key):
    body = json.dumps({"model": "policy", "messages": [{"role": "user", "content": "Six?"}], "tools": [%s]}).encode()
    urllib.request.urlopen(urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})).read()
`

// A reward that looks for tags in the content must not find those of the reasoning only in the shortest rollouts.
func TestTheFormOfAReplyDependsOnTheEnvironmentAndNotOnTheLength(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Setenv("PYTHONPATH", filepath.Dir(textFile(t, "reasoning_gym.py", oneQuestionGym)))
	class := func(method string) string {
		return "tasks: TASKS, env: " + textFile(t, "env.py", "class Env:\n    def reset(self, **row): pass\n    def "+method+"\n")
	}
	program := func(tools string) string {
		return "tasks: TASKS, player: {kind: program, path: " + textFile(t, "agent.py", fmt.Sprintf(oneRequestProgram, tools)) + "}"
	}
	for name, c := range map[string]struct{ keys, content string }{
		"step goes on":      {class("step(self, reply): return 'More.', 0.0, False"), "42"},
		"step ends at once": {class("step(self, reply): return '', 0.0, True"), "42"},
		"no tool is called": {class("look(self) -> str: 'Looks.'"), "42"},
		"only reset":        {class("get_reward(self): return 0.0"), "<think>Easy.</think>42"},
		"a program's tool":  {program(`{"type": "function", "function": {"name": "look", "parameters": {"type": "object"}}}`), "42"},
		"a plain program":   {program(""), "<think>Easy.</think>42"},
		"reasoning-gym":     {"tasks: {count: 1}, env: {kind: python, path: reasoning_gym, name: one}", "<think>Easy.</think>42"},
	} {
		score := textFile(t, "score.py", "def score(completion):\n    return completion[0]['content'] == '"+c.content+"'\n")
		_, printed := playThinker(t, "run", 1, c.keys+", agent: {max_steps: 2}, python: {workers: 1}, warnings: {env-reward-unused: ignore}, reward: "+score)
		assert.Regexp(t, `reward +mean 1\.000`, printed, name)
	}
}
