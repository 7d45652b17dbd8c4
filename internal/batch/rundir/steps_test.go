package rundir

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestStepOneTrainsOnTheFirstWeights(t *testing.T) {
	for name, c := range map[string]struct {
		first Step
		want  []int
	}{
		"the servers had them":              {Step{}, []int{1, 2}},
		"an update has loaded them":         {Step{Updates: 1}, []int{1, 2}},
		"a start without a batch before":    {Step{Life: 1, Updates: 1}, []int{1, 2}},
		"a checkpoint after the first step": {Step{Life: 1, Updates: 1, After: "a"}, []int{2, 3}},
		"the first lines were deleted":      {Step{Updates: 40}, []int{41, 42}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			second := c.first
			second.Updates++
			second.Taken = []rollout.TreeID{"b"}
			require.NoError(t, c.first.AppendTo(dir, 0))
			require.NoError(t, second.AppendTo(dir, 0))
			got, err := ReadTraining(dir, Training{})
			require.NoError(t, err)
			require.Len(t, got.Steps, 2)
			assert.Equal(t, c.want, []int{got.Steps[0].Number, got.Steps[1].Number})
			assert.Equal(t, c.want[1], got.Uses["b"].Step)
		})
	}
}
