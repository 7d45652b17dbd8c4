package jobs

import (
	"errors"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd"
	"focus/cmd/internal/job"
	contexts "focus/context"
	"focus/search/credit"
)

func TestDescriptionKnowsOwnKindsByTheirAbilities(t *testing.T) {
	r := cmd.Builtin()
	cmd.RegisterPlayer(r, "own", "", func(ownProgramConfig, agent.Config) (cmd.Player, error) { return nil, errors.New("it is not built") })
	cmd.RegisterContext(r, "own", "", func(none) (contexts.Manager, error) { return contexts.Segments{Tokens: 4}, nil })
	cmd.RegisterMethod(r, "own", "", credit.Broadcast{Base: credit.BaseGRPO})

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
