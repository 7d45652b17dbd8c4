package jobs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// taughtProgram gives no reward, and sends a message of its own before the task. As a command, it shows
// the model its whole row.
const taughtProgram = `import asyncio, json, os, sys, urllib.request

def ask(url, key, *texts):
    body = json.dumps({"model": "any", "messages": [{"role": "user", "content": text} for text in texts]})
    headers = {"Authorization": "Bearer " + key, "Content-Type": "application/json"}
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    direct.open(urllib.request.Request(url + "/chat/completions", body.encode(), headers)).read()

async def play(prompt, base_url, api_key):
    await asyncio.to_thread(ask, base_url, api_key, "Hello", prompt + " END", "Go")

if __name__ == "__main__":
    row = open(os.environ["FOCUS_TASK"]).read()
    ask(os.environ["OPENAI_BASE_URL"], os.environ["OPENAI_API_KEY"], "Hello", sys.stdin.read() + " END", row)
`

func TestAProgramLearnsFromAHintWithoutAReward(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	f, script := newFakeTeacher(t, 1), textFile(t, "taught.py", taughtProgram)
	tasks := textFile(t, "tips.jsonl", `{"prompt": "Apples: 3 5", "tip": "zebra"}`)
	for _, player := range []string{"command: [python3, '" + script + "']", "path: '" + script + "', name: play"} {
		dir := newDir(t)
		ran(t, taughtJob(t, f.section("hint: tip")), "--out", dir, "--set", "tasks="+tasks, "--set", "search.size=1", "--set", "player={kind: program, "+player+"}")
		rows := samplesIn(t, dir)
		require.Len(t, rows, 1, player)
		s := rows[0]
		require.True(t, s.Valid, player)
		text := f.text(s.TokenIDs[:s.PromptLen])
		assert.NotContains(t, text, "zebra", player)
		assert.Equal(t, f.scores(t, f.encode(strings.Replace(text, " END", " END\n\nzebra", 1)), s), teacherLogprobs(s), player)
		assert.NotZero(t, s.Weights[s.PromptLen], player)
	}
}
