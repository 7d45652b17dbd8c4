package jobs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/job"
	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
)

// postOffice gives 1 if the parcel is in a box.
const postOffice = `import enum, functools, random
class Wrapping(enum.Enum):
    PAPER = "paper"
    BOX = "box"
class Post:
    tools = ["price", "run", "wrap"]
    def reset(self, **row): self.chosen = None
    def wrap(self, wrapping: Wrapping): self.chosen = wrapping
    def run(self, code: str): exec(code)
    @functools.lru_cache
    def price(self): return 3
    def get_reward(self): return float(self.chosen == Wrapping.BOX)
`

const wrapInBox = `{"name": "wrap", "arguments": {"wrapping": "box"}}`

// toolJob plays one rollout, which makes these calls and then answers. Without a class it has no environment.
func toolJob(t *testing.T, class string, calls ...string) string {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	turns := ""
	for _, call := range calls {
		turns += fmt.Sprintf("[%q], ", "<tool_call>"+call+"</tool_call>")
	}
	env := ""
	if class != "" {
		env = "env: " + textFile(t, "post.py", class) + ", "
	}
	return jobFile(t, fmt.Sprintf("{tasks: %s, %spython: {workers: 1, limit: 10m}, search: {kind: group, size: 1}, policy: {kind: scripted, path: %s}}",
		textFile(t, "tasks.jsonl", `{"prompt": "Wrap it."}`), env, textFile(t, "replies.yaml", "[{turns: ["+turns+"[Done.]]}]")))
}

// textsOfCode joins the warnings of a run that have a code.
func textsOfCode(sum job.Summary, code notice.Code) (texts string) {
	for _, w := range sum.Notices {
		if w.Code == code {
			texts += w.Text
		}
	}
	return texts
}

func TestToolsGetTypesAndMayBeCached(t *testing.T) {
	t.Parallel()
	now := ran(t, toolJob(t, postOffice, wrapInBox, `{"name": "price", "arguments": {}}`), "--out", newDir(t))
	assert.Equal(t, 1.0, now.Reward)
	assert.Empty(t, now.Visible)
}

func TestAToolCanAskForJSON(t *testing.T) {
	t.Parallel()
	class := strings.Replace(postOffice, "Wrapping.BOX", `"box"`, 1) + "    typed_arguments = False\n"
	sum := ran(t, toolJob(t, class, wrapInBox), "--out", newDir(t))
	assert.Equal(t, 1.0, sum.Reward)
	assert.Empty(t, textsOfCode(sum, notice.ToolUntyped))
}

func TestAToolOfAManagerGetsTypes(t *testing.T) {
	t.Parallel()
	manager := textFile(t, "manager.py", `import enum
Mood = enum.Enum("Mood", {"GLAD": "glad"})
class Manager:
    def feel(self, c, mood: Mood):
        """Notes a mood."""
        return "noted " + mood.name
`)
	out := newDir(t)
	file := toolJob(t, postOffice, `{"name": "feel", "arguments": {"mood": "glad"}}`, `{"name": "feel", "arguments": {"mood": 1}}`)
	ran(t, file, "--set", "context="+manager, "--out", out)
	assert.Regexp(t, "(?s)noted GLAD.*mood: must be one of", string(lastRows(t, out)[0].Messages))
}

func TestAnExitInAToolIsItsError(t *testing.T) {
	t.Parallel()
	sum := ran(t, toolJob(t, postOffice, `{"name": "run", "arguments": {"code": "import sys; sys.exit(0)"}}`, wrapInBox), "--out", newDir(t))
	assert.Equal(t, 1.0, sum.Reward)
	assert.Contains(t, textsOfCode(sum, notice.ToolError), "SystemExit")
}

func TestRandomNamesGetAWarning(t *testing.T) {
	t.Parallel()
	const game = "import random\nSHOP = {}\nclass Game:\n    def step(self, reply): return '', 1, True\n    def reset(%s; return 'Go.'\n"
	for reset, warns := range map[string]bool{
		"self, prompt): self.name = random.random()": true,
		"self): SHOP[random.random()] = []":          true,
		"self): self.secret = random.random()":       false,
	} {
		args := []string{toolJob(t, fmt.Sprintf(game, reset)), "--out", newDir(t)}
		if !strings.Contains(reset, "prompt") {
			args = append(args, "--set", "tasks={count: 1}")
		}
		assert.Equal(t, warns, textsOfCode(ran(t, args...), notice.RandomShared) != "", reset)
	}
}

// countIDs is a reward that counts the different ids of calls.
const countIDs = `def score(completions):
    calls = [call["id"] for m in completions[0] for call in m.get("tool_calls") or []]
    assert calls == [m["tool_call_id"] for m in completions[0] if m["role"] == "tool"]
    return [len(set(calls))]
`

func TestCallIDsAreUniqueAcrossFolds(t *testing.T) {
	t.Parallel()
	counting := textFile(t, "count.py", countIDs)
	forgetting := textFile(t, "forget.py", "def compact(c): return c.seed")
	now := ran(t, toolJob(t, postOffice, wrapInBox, wrapInBox, wrapInBox),
		"--set", "reward="+counting, "--set", "warnings.env-reward-unused=ignore", "--set", "context="+forgetting, "--set", "agent={max_steps: 3, final_answer: false}", "--out", newDir(t))
	assert.Equal(t, 3.0, now.Reward)
}

func TestCallIDsOfAProgramAreUnique(t *testing.T) {
	t.Parallel()
	program := textFile(t, "program.py", `import json, urllib.request
async def play(messages, base_url, api_key):
    tools = [{"type": "function", "function": {"name": "wrap", "parameters": {"type": "object"}}}]
    headers = {"Authorization": "Bearer " + api_key, "Content-Type": "application/json"}
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for _ in range(3):
        body = json.dumps({"model": "m", "messages": messages, "tools": tools}).encode()
        answer = json.load(opener.open(urllib.request.Request(base_url + "/chat/completions", body, headers)))
        reply = answer["choices"][0]["message"]
        messages += [reply, *({"role": "tool", "tool_call_id": c["id"], "content": "ok"} for c in reply.get("tool_calls") or [])]
`)
	now := ran(t, toolJob(t, "", wrapInBox, wrapInBox),
		"--set", "player={kind: program, path: "+program+"}", "--set", "reward="+textFile(t, "count.py", countIDs), "--out", newDir(t))
	assert.Equal(t, 2.0, now.Reward)
}
