package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

const countsPages = `def compute_score(data_source, solution_str, ground_truth, extra_info=None):
    return solution_str.count("red funnel") + 10 * solution_str.count("Do only") + 100 * solution_str.count("born in")
`

func TestARewardReadsTheCallsOfASubAgent(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	reward, dir := filepath.Join(t.TempDir(), "reward.py"), newDir(t)
	require.NoError(t, os.WriteFile(reward, []byte(countsPages), 0o600))
	ran(t, filepath.Join(methodGallery, "subagents.yaml"), "--out", dir, "--set", "reward="+reward, "--set", "search.size=1")

	rows := samplesIn(t, dir)
	require.Len(t, rows, 2)
	require.Equal(t, dataset.KindFold, rows[0].Kind)
	require.InDelta(t, 101, *rows[1].Reward, 0)
	require.NotContains(t, string(rows[1].Messages), "red funnel")
	episode, err := rows[1].Episode(rows)
	require.NoError(t, err)
	require.Nil(t, episode, "the row has all that the main agent saw")

	lines, _ := exported(t, dir, "--notes")
	require.Len(t, lines, 2)
}

const asksUntilSpent = `import asyncio
async def search(t):
    await t.expand([t.root])
    while True:
        await asyncio.gather(*(t.ask(t.root.messages, max_tokens=1) for _ in range(4)))
`

func TestTheQuestionsOfASearchCostItsBudgetAndMakeNoRow(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	search, dir := filepath.Join(t.TempDir(), "search.py"), newDir(t)
	require.NoError(t, os.WriteFile(search, []byte(asksUntilSpent), 0o600))
	sum := ran(t, jobFile(t, fmt.Sprintf(`
tasks: {count: 1}
env: calculator
policy: tinylm
agent: {max_steps: 1, max_tokens: 2, final_answer: false}
search: {path: %q, budget: {generated_tokens: 12}}
`, search)), "--out", dir)

	require.EqualValues(t, 12, sum.Tokens)
	rows := samplesIn(t, dir)
	require.Len(t, rows, 1)
	require.Len(t, rows[0].Info.Turns, 1)
}

func TestASearchCanQuoteACallThatNeverRan(t *testing.T) {
	t.Parallel()
	search := textFile(t, "review.py", `async def search(t):
    call = {"id": "a", "function": {"name": "pay", "arguments": "{}"}}
    ended = [{"role": "user", "content": "Go."}, {"role": "assistant", "content": "", "tool_calls": [call]}]
    await t.ask([*ended, {"role": "user", "content": "Take notes."}])
    await t.expand([t.root])
`)
	require.Equal(t, 2.0, ran(t, kioskJob(t), "--set=search="+search, "--out", newDir(t)).Reward)
}
