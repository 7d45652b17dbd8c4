package agent

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy/scripted"
	"focus/rollout"
)

// A branch that samples nothing is a copy of its rollout, and would count twice in each baseline.
func TestEachBranchPointHasAReplyAfterIt(t *testing.T) {
	agentWith := func(cfg Config) *Agent {
		cfg.Policy = scripted.New(scripted.Say(add(2), add(3), "five"))
		cfg.BranchPoints = rollout.EveryDecision{}
		return newAgent(t, cfg)
	}
	two := playTask(t, agentWith(Config{MaxSteps: 2, FinalAnswer: new(false)}))
	for _, c := range []struct {
		name  string
		cfg   Config
		turns []int
		// foreseen says that the limit is known before the next prompt is built.
		foreseen bool
	}{
		{"no step is left", Config{MaxSteps: 2, FinalAnswer: new(false)}, []int{1, 2}, true},
		{"the final answer is left", Config{MaxSteps: 2}, []int{1, 2, 3}, true},
		{"no token is left", Config{MaxRolloutTokens: two.Generated()}, []int{1, 2}, true},
		{"one token is left", Config{MaxRolloutTokens: two.Generated() + 1}, []int{1, 2, 3}, true},
		{"a result does not fit", Config{MaxResponseTokens: len(response(rollout.Regions(two.Turns())[0])) + 1}, []int{1, 2}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			path, err := agentWith(c.cfg).Play(t.Context(), Expansion{Task: two.Task, Branch: "0", Keep: true})
			require.NoError(t, err)
			var turns []int
			for _, point := range path {
				turns = append(turns, point.State.Len())
			}
			assert.Equal(t, c.turns, turns)
			assert.Equal(t, 5.0, reward(t, path[len(path)-1].State))
			if !c.foreseen {
				return
			}
			path, err = agentWith(c.cfg).Play(t.Context(), Expansion{Task: two.Task, Branch: "0", Decisions: 2})
			require.NoError(t, err)
			assert.Equal(t, len(c.turns) > 2, path[0].Branchable)
		})
	}
}
