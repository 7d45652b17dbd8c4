package method

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/internal/resume/replies"
)

func TestAPatchGivesTheNewTextAndIsSmall(t *testing.T) {
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		kinds := []int{1, 2, 1 << 30}[seed%3]
		items := make([]string, 1+r.IntN(2000))
		for i := range items {
			items[i] = fmt.Sprintf(`{"move": %d, "result": "Nothing happens in this room."}`, r.IntN(kinds))
		}
		old := strings.Join(items, ", ")
		for range 3 {
			at := r.IntN(len(items))
			items = slices.Replace(items, at, at+r.IntN(2), fmt.Sprint(r.Int()))
		}
		now := strings.Join(items, ", ")
		logged, err := json.Marshal(patchBetween(old, now))
		require.NoError(t, err)
		require.Less(t, len(logged), 1000, "seed %d", seed)
		var change stateChange
		require.NoError(t, json.Unmarshal(logged, &change))
		got, err := change.apply(old)
		require.NoError(t, err)
		require.Equal(t, now, got, "seed %d", seed)
	}
	_, err := patch{{From: 1, To: 3}}.apply("{}")
	assert.ErrorContains(t, err, "does not fit")
}

func TestTheLogOfAGrowingStateGrowsWithTheTurns(t *testing.T) {
	b := newManagerBench(t, python.Config{})
	m := b.load(t, `
def expected(turns):
    pages = [random.Random(turn).randbytes(200).hex() + "ü" for turn in range(turns)]
    return {"turns": turns, "pages": pages, "more": {"text": "".join(pages).upper(), "last": pages[::-1]}} if turns else {}
def compact(c):
    note(c.turn)
    assert c.state == expected(c.turn)
    c.state = expected(c.turn + 1)`)
	logBytes := func(turns int) int64 {
		dir := t.TempDir()
		play := func(turns int) string {
			log, err := replies.Open(dir, replies.Header{})
			require.NoError(t, err)
			script := append(slices.Repeat([]string{readPage("a")}, turns-1), "done")
			reading{MaxSteps: 100, replies: script, log: log}.play(t, m)
			require.NoError(t, log.Close())
			return b.noted(t)
		}
		play(turns)
		require.Equal(t, fmt.Sprint(turns), play(turns+1), "the log gives the state for one more turn")
		files, err := filepath.Glob(filepath.Join(dir, "*.log"))
		require.NoError(t, err)
		first, err := os.Stat(files[0])
		require.NoError(t, err)
		return first.Size()
	}
	assert.LessOrEqual(t, logBytes(60), 12*logBytes(6))
}
