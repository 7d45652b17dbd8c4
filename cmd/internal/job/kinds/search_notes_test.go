package kinds

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
	"focus/search"
)

func TestOnlyTrainedNotesAddToAScore(t *testing.T) {
	turn := func(tag rollout.Tag, logprob float32) *rollout.Turn {
		return &rollout.Turn{Tag: tag, Context: rollout.NewTokens(1), Logprobs: []float32{logprob}}
	}
	turns := []*rollout.Turn{turn(rollout.TagTask, -1), turn(rollout.TagFold, -2), turn(rollout.TagFold, -4)}
	turns[2].Conversation = &rollout.Conversation{Unused: string(rollout.UnusedUntrained)}
	got, _ := withNotes{search.SumSurprise{}}.Score(slices.Values(turns))
	assert.Equal(t, 3.0, got)
	assert.Equal(t, rollout.TagFold, turns[1].Tag, "the log is not changed")
}
