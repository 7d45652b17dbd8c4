package jobs

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
)

const rewardOfNotes = "def score(episode): return episode.notes == ['" + soundNotes + "']"

func TestARewardGetsTheNotesThatWereKept(t *testing.T) {
	t.Parallel()
	file := buyerJob(t, "{path: notes.py, trigger: turns}", soundNotes)
	writeManager(t, file, "notes = await c.ask(request); await c.ask(probe)")
	writeFile(t, filepath.Dir(file), "score.py", []byte(rewardOfNotes))
	now := ran(t, file, "--out", newDir(t))
	assert.Equal(t, 2.0, now.Reward, "the sum of two rollouts")
}

func TestAToolOfAManagerCanAskForTheNotes(t *testing.T) {
	t.Parallel()
	file := buyerJob(t, "notes.py", soundNotes)
	dir := filepath.Dir(file)
	writeFile(t, dir, "score.py", []byte(rewardOfNotes))
	writeFile(t, dir, "shop.py", []byte("class Shop:\n    def reset(self, **row): pass\n    def wait(self) -> str:\n        'Wait.'"))
	writeFile(t, dir, "notes.py", []byte(`class Manager:
    async def get_order(self, c, order_id: int):
        """Get an order."""
        notes = await c.ask([{"role": "user", "content": "`+sumUp+`"}])
        c.messages = c.seed + [{"role": "user", "content": "My notes: " + notes}] + c.last_turns(1)
        return "Done."
`))
	sum := ran(t, file, "--out", newDir(t))
	assert.Equal(t, 2.0, sum.Reward)
	assert.Equal(t, 2, sum.Notes.Count)
}
