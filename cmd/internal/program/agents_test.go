package program

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway"
)

func TestTheMainAgentMustHaveATurnInSomeRollout(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*rig)
		stops  bool
	}{
		"no rollout has it":          {func(*rig) {}, true},
		"an earlier rollout had it":  {func(r *rig) { r.hadMain.Store(true) }, false},
		"its group is still playing": {func(r *rig) { r.open[nil] = expansion("a", "{}").Task.Key() }, false},
	} {
		r := newRig(t, Config{Rules: gateway.Rules{Main: "solver"}}, Job{ReadsReply: true})
		c.before(r)
		_, err := outsider{requests: 1}.play(t, r, expansion("a", "{}"))
		require.NoError(t, err, name)
		assert.Equal(t, c.stops, r.warnings.Err() != nil, name)
	}
}
