package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/resume/replay"
)

func TestTheOldestTreeGetsAPlaceFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &engine{Concurrency: 2, LimitsSessions: true}
		from := &source{}
		var trees [4]*openGroup
		for i := range trees {
			trees[i] = &openGroup{source: from, number: i}
		}
		s := &from.sessions
		s.take(trees[0])
		s.take(trees[2])
		e.keep(trees[2], 0, &replay.Kept{Cost: time.Second})

		e.playOrWait(t.Context(), &expansionRun{source: from, group: trees[3]})
		e.playOrWait(t.Context(), &expansionRun{source: from, group: trees[1]})
		assert.Equal(t, 1, s.waiting[0].group.number)

		assert.NotNil(t, s.victimFor(trees[1]))
		assert.Nil(t, s.victimFor(trees[2]))
		time.Sleep(idleGrace)
		assert.Nil(t, s.victimFor(trees[3]), "a replay would take longer")
		time.Sleep(time.Second)
		assert.NotNil(t, s.victimFor(trees[3]))
	})
}
