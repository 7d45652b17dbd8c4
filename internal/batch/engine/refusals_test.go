package engine

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/batch/facts"
	"focus/rollout"
)

func TestWhenRefusalsStopAJob(t *testing.T) {
	for _, c := range []struct {
		name                 string
		limit, good, refused int
		atOnce, atRest       bool
		atEnd                bool
	}{
		{name: "none", limit: 2, good: 5},
		{name: "one in a small job", limit: 2, good: 5, refused: 1, atEnd: true},
		{name: "two in a row", limit: 2, good: 5, refused: 2, atEnd: true},
		{name: "three", limit: 2, good: 296, refused: 3, atOnce: true, atEnd: true},
		{name: "three that are their share", limit: 2, good: 297, refused: 3},
		{name: "a job that never gives up", limit: -1, good: 5, refused: 3},
		{name: "nothing else", limit: -1, refused: 1, atRest: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			// A worker sends the results of a group to the owner of the run.
			group := Results{Plays: Streak{Good: c.good}}
			for range c.refused {
				group.Plays.add("t", &rollout.Failure{Cause: facts.RefusedRequest, Detail: "logit_bias"})
			}
			b := NewBreaker[string](GiveUp{After: c.limit}, Earlier{})
			b.Add("t", group, nil)
			assert.NoError(t, b.Tripped())
			assert.Equal(t, c.atOnce, b.TooManyRefusals() != nil)
			assert.Equal(t, c.atRest, b.AtRest() != nil)
			assert.Equal(t, c.atEnd, b.RefusalsAtEnd() != nil)
			if c.atEnd {
				assert.ErrorContains(t, b.RefusalsAtEnd(), "the first: logit_bias")
			}
		})
	}
}
