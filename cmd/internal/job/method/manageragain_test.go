package method

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env/python"
	"focus/rollout"
)

const readerSource = `
async def compact(c):
    note(c.turn, c.folds)
    if c.turn == 1:
        notes = await c.ask([user(f"part{c.folds}?")])
        if c.folds < 2:
            c.again()
        return c.seed + [user(notes)]`

func TestEachCallThatAManagerAsksForIsAFold(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, "\ntrigger = Turns(1)"+readerSource)
	r := reading{replies: []string{readPage("a"), "done"}, log: newDecisionLog(t)}
	const rows = "SEED a | part0? NOTES | part1? NOTES | part2? NOTES | SEED NOTES done"
	s := r.play(t, m)
	assert.Equal(t, rows, briefRows(s))
	assert.Equal(t, "1 0; 1 1; 1 2", b.noted(t), "the trigger fires only before the first of these calls")
	assert.Equal(t, 3, s.Folds(), "equal notes count too")
	assert.Equal(t, 3, s.Steps())
	for turn := range s.Turns() {
		assert.Equal(t, turn.Tag == rollout.TagFold, turn.Notes == rollout.NotesKept)
	}
	assert.Equal(t, rows, briefRows(r.play(t, m)))
	assert.Empty(t, b.noted(t), "the log has the wish")

	require.NoError(t, rehearseManager(t, b.load(t, readerSource)))
	assert.Equal(t, "0 0; 1 0; 1 1; 1 2; 2 3; 3 3; 4 3", b.noted(t))

	r.log = nil
	path, err := r.newAgent(t, m).Play(t.Context(), agent.Expansion{Task: pagesTask, Branch: "0", Keep: true})
	require.NoError(t, err)
	require.Len(t, path, 3+1)
}

func TestAForkDoesNotSendItsRowAgain(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, "\ndef compact(c):\n    note(c.row['topic'])").(*manager)
	a := reading{}.newAgent(t, m)
	rs, err := a.Start(t.Context(), pagesTask, "0")
	require.NoError(t, err)
	call := func(branch string) rollout.State {
		rs.Branch = branch
		res, err := m.Compact(t.Context(), contexts.Compaction{Seed: rs.Seed, Rollout: rs, Agent: a, Reason: contexts.ReasonAgain})
		require.NoError(t, err)
		return withData(rs, res.Data)
	}
	rs = call("0")
	rs.Task.Row = []byte(`{"topic": "sent again"}`)
	call("0.1")
	m.code.Post(python.MethodCall{Op: "forget", Session: string(pagesTask.Key()), Task: &pagesTask})
	call("0.2")
	assert.Equal(t, "owls; owls; sent again", b.noted(t), "only a worker that has lost the row gets it")
}

func TestARehearsalLeavesAnEndlessChain(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	require.NoError(t, rehearseManager(t, b.load(t, "\ndef compact(c):\n    assert c.turn == 0\n    c.again()")))
}
