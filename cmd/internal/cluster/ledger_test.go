package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

// dieWith lets a new worker ask for tasks and fall silent.
func dieWith(l *ledger, name string, keys ...rollout.TaskID) (got []verdict) {
	l.join(hello{Member: name, Name: name}, time.Unix(0, 0))
	for _, key := range keys {
		got = append(got, l.take(claim{name, key}))
	}
	l.expire(time.Unix(1, 0))
	return got
}

func TestOnlyTheTaskThatKillsItsWorkersIsBlamed(t *testing.T) {
	l := newLedger()
	l.add(rollout.Task{ID: "poisonous"})
	l.add(rollout.Task{ID: "innocent"})
	for i, want := range [][]verdict{{play, play}, {play, play}, {playAlone, emptyFirst}, {playAlone, emptyFirst}} {
		assert.Equal(t, want, dieWith(&l, string(rune('a'+i)), "poisonous", "innocent"))
	}
	waiting, poisonous := l.unheld()
	assert.Equal(t, [][]rollout.TaskID{{"innocent"}, {"poisonous"}}, [][]rollout.TaskID{waiting, poisonous})

	l.update(l.members["a"], status{State: stateUp}, time.Now())
	assert.Equal(t, play, l.take(claim{"a", "innocent"}), "a worker that was only cut off has not died")
	assert.Equal(t, []verdict{returnLater, obsolete}, dieWith(&l, "e", "innocent", "written"))
	l.update(l.members["a"], status{State: stateLeft}, time.Now())
	assert.Zero(t, l.held)
	assert.Len(t, l.tasks["innocent"].deaths, 1)
}

func TestAWorkerThatComesBackKeepsWhatItStillPlays(t *testing.T) {
	l, keys := newLedger(), []rollout.TaskID{"kept", "moved", "never got"}
	for _, key := range keys {
		l.add(rollout.Task{ID: key})
	}
	dieWith(&l, "away", keys...)
	other := l.join(hello{Member: "other"}, time.Now())
	assert.Equal(t, []verdict{play, returnLater}, []verdict{l.take(claim{"other", "moved"}), l.take(claim{"away", "never got"})})
	l.update(l.members["away"], status{State: stateUp}, time.Now())
	assert.Equal(t, returnLater, l.take(claim{"other", "kept"}))
	assert.Same(t, other, l.tasks["moved"].holder)
	waiting, _ := l.unheld()
	assert.Equal(t, keys[2:], waiting)
}
