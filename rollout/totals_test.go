package rollout

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestTheTotalsAreThoseOfTheLog(t *testing.T) {
	tags := []Tag{TagTask, TagFold, "own"}
	rapid.Check(t, func(t *rapid.T) {
		var s State
		want := map[Tag]int{}
		generated := 0
		for _, tag := range rapid.SliceOf(rapid.SampledFrom(tags)).Draw(t, "tags") {
			ids := make([]TokenID, 2+rapid.IntRange(0, 3).Draw(t, "sampled"))
			s = s.WithTurn(&Turn{Tag: tag, Context: Tokens{}.Append(ids...), PrefixLen: 2})
			generated += len(ids[2:])
			want[tag]++
			if rapid.IntRange(0, 9).Draw(t, "becomes given") == 0 {
				s = s.AsGiven()
				clear(want)
				generated = 0
			}
		}
		for _, tag := range tags {
			require.Equal(t, want[tag], s.Tagged(tag), tag)
		}
		require.Equal(t, generated, s.Generated())
	})
}
