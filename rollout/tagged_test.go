package rollout

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestTaggedCountsTheLog(t *testing.T) {
	tags := []Tag{TagTask, TagFold, "own"}
	rapid.Check(t, func(t *rapid.T) {
		var s State
		want := map[Tag]int{}
		for _, tag := range rapid.SliceOf(rapid.SampledFrom(tags)).Draw(t, "tags") {
			s = s.WithTurn(&Turn{Tag: tag})
			want[tag]++
			if rapid.IntRange(0, 9).Draw(t, "becomes given") == 0 {
				s = s.AsGiven()
				clear(want)
			}
		}
		for _, tag := range tags {
			require.Equal(t, want[tag], s.Tagged(tag), tag)
		}
	})
}
