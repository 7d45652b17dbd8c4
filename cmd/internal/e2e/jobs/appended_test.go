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

const asksAndAppends = `reads_open_reply = True
async def compact(c):
    if len(c.open_ids) == 2:
        await c.ask([{"role": "user", "content": "How are you?"}], max_tokens=3)
        return c.messages + [{"role": "assistant", "ids": c.open_ids + ["(so)"]}]
`

func TestReadersKnowASideQuestionAndAppendedText(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	manager, dir := filepath.Join(t.TempDir(), "budget.py"), newDir(t)
	require.NoError(t, os.WriteFile(manager, []byte(asksAndAppends), 0o600))
	ran(t, jobFile(t, fmt.Sprintf(`
tasks: {count: 1}
env: calculator
policy: tinylm
context: [{kind: segments, tokens: 2}, %q]
agent: {max_steps: 1, max_tokens: 6, final_answer: false}
search: {kind: treerl, chains: 1, places: 1, branches: 1}
`, manager)), "--out", dir)

	rows := samplesIn(t, dir)
	question, task := rows[0], rows[1]
	require.Equal(t, dataset.KindFold, question.Kind)
	require.True(t, question.Valid && task.IsLastRow)
	require.Equal(t, []bool{true, true, false}, []bool{task.ReplyGoesOn(0), task.ReplyGoesOn(1), task.ReplyGoesOn(2)})
	first, second := task.Info.Turns[0], task.Info.Turns[1]
	given := task.LossMask[first.At+first.N : second.At]
	require.NotEmpty(t, given)
	for _, trained := range given {
		require.Zero(t, trained)
	}

	lines, _ := exported(t, dir, "--steps")
	require.Contains(t, exportedColumn(lines, "completions")[0], "(so)")
}
