package rollout_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

// The values are from Python's hashlib: SHA-256 of each part after its length, as 8 bytes in little-endian order.
func TestIDsAndSeedsAreThoseOfStoredRuns(t *testing.T) {
	assert.Equal(t, "9a8acca1b6c6c0be", rollout.DeriveID("a", "bc"))
	assert.Equal(t, int64(6872602275217818957), rollout.DeriveSeed("a", "bc"))
}

func TestEachDrawOfEachSourceHasItsOwnKey(t *testing.T) {
	keys := map[rollout.TaskID]bool{}
	for _, id := range []rollout.TaskID{"a", "b"} {
		assert.Equal(t, id, rollout.Task{ID: id}.Key())
		for _, source := range []string{"", "math"} {
			for draw := range 2 {
				keys[rollout.Task{ID: id, Source: source, Draw: draw}.Key()] = true
			}
		}
	}
	assert.Len(t, keys, 8)
}

func TestUsersGetATaskAsItsFileHasIt(t *testing.T) {
	task := rollout.Task{Truth: []byte("1"), Meta: []byte("2"), Row: []byte("3")}
	originals := func() []string {
		return []string{string(task.OriginalTruth()), string(task.OriginalMeta()), string(task.OriginalRow())}
	}
	assert.Equal(t, []string{"1", "2", "3"}, originals())
	task.Original = rollout.Original{Truth: []byte("1.0"), Meta: []byte("2.0"), Row: []byte("3.0")}
	assert.Equal(t, []string{"1.0", "2.0", "3.0"}, originals())
}
