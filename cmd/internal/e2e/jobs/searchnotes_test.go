package jobs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

const forkAtNotesJob = `
tasks: {count: 6}
env: {kind: notes, split: heldout}
policy: tinylm
context:
  {kind: summarize, instruction: Notes., trigger: {kind: turns, every: 2}, max_interactions: 1, max_reply_tokens: 12}
agent: {max_steps: 4, max_tokens: 32, final_answer: false}
search: {kind: treerl, chains: 1, places: 1, branches: 1, score: sum}
`

// forksAtNotes counts the trees whose least likely step was notes, and those of them that have forked before it.
func forksAtNotes(t *testing.T, dir string) (due, forked int) {
	trees := map[rollout.TreeID][]*dataset.Sample{}
	for _, s := range samplesIn(t, dir) {
		trees[s.TreeID] = append(trees[s.TreeID], s)
	}
	for _, rows := range trees {
		first, second := rows[0], rows[len(rows)-1]
		var worst dataset.TurnInfo
		var lowest float32
		for _, s := range rows {
			for _, turn := range s.Info.Turns {
				var sum float32
				for _, logprob := range s.Logprobs[turn.At:][:turn.N] {
					sum += logprob
				}
				if s.RolloutID == first.RolloutID && sum < lowest {
					worst, lowest = turn, sum
				}
			}
		}
		if worst.Fold == nil {
			continue
		}
		due++
		parent := first.Branch[slices.Index(first.Branch, worst.Node)-1]
		if slices.Contains(second.Branch, parent) && !slices.Contains(second.Branch, worst.Node) {
			forked++
		}
	}
	require.Positive(t, due)
	return due, forked
}

func TestTreeRLForksAtNotes(t *testing.T) {
	slowtest.Mark(t)
	file, dir := jobFile(t, forkAtNotesJob), newDir(t)
	ran(t, file, "--out", dir)
	due, forked := forksAtNotes(t, dir)
	assert.Equal(t, due, forked)

	lines, _ := exported(t, dir, "--steps", "--notes")
	beginsWithNotes := func(step string) bool { return strings.HasPrefix(step, "<notes>\n") }
	assert.True(t, slices.ContainsFunc(exportedColumn(lines, "completions.1"), beginsWithNotes))
}

const readsNotes = `
def value(nodes):
    return [len(node.notes) + sum(node.notes_logprobs) for node in nodes]

async def search(t):
    [path] = await t.expand([t.root])
    assert "notes" in dir(t.root)
    for node in path:
        if node.notes:
            assert (node.text, node.logprobs, [node.value]) == ("", [], value([node]))
            await t.expand([node.parent])
`

func TestASearchAndAValueModelReadTheSameNotes(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	code, dir := textFile(t, "notes.py", readsNotes), newDir(t)
	job, _, _ := strings.Cut(forkAtNotesJob, "search:")
	job += fmt.Sprintf("search: %q\nvalue: %[1]q\npython: {workers: 1}", code)
	assert.Zero(t, ran(t, jobFile(t, job), "--out", dir).Failed)
	due, forked := forksAtNotes(t, dir)
	assert.Equal(t, due, forked)
}
