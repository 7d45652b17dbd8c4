package cmd

import (
	"errors"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/run/job"
	contexts "focus/context"
	"focus/search/credit"
)

func TestDescriptionKnowsOwnKindsByTheirAbilities(t *testing.T) {
	r := Builtin()
	RegisterPlayer(r, "own", "", func(ownProgramConfig, agent.Config) (Player, error) { return nil, errors.New("it is not built") })
	RegisterContext(r, "own", "", func(none) (contexts.Manager, error) { return contexts.NewSegments(4) })
	RegisterMethod(r, "own", "", credit.Broadcast{Base: credit.BaseGRPO})

	d, err := job.Describe(r, os.DevNull, []string{"credit=own", "mix=[{}, {player: own}, {context: own}]"})
	require.NoError(t, err)
	require.Len(t, d.Sources, 3)
	assert.True(t, d.Credit.TakesBase)
	for i, source := range d.Sources {
		assert.Equal(t, i > 0, source.Splits, i)
		assert.Equal(t, i == 1, source.StartsProcesses, i)
		assert.Equal(t, i == 2, source.SegmentsAreSteps, i)
	}
}
