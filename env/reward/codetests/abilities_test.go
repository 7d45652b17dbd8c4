package codetests

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/rollout"
)

func TestAbilities(t *testing.T) {
	r := withAbilities(reward.Reward{})
	assert.Zero(t, r.MaxTokens, "code may use all the room in its context")
	assert.True(t, r.CodeTasks)
	assert.True(t, r.NoMistakeTurn)
}

func TestCheckSolution(t *testing.T) {
	scores := map[string]reward.Score{
		"right":      {Value: new(1.0)},
		"half":       {Value: new(0.5)},
		"wrong":      {Value: new(0.0)},
		"unusable":   failedScore(rollout.Task{}, errUnusable),
		"no sandbox": failedScore(rollout.Task{}, errHost),
	}
	for _, c := range []struct {
		name string
		// empty and solutions are keys of scores.
		empty, solutions string
		found            bool
		blame            blame.Verdict
	}{
		{"one right solution is enough", "wrong", `["wrong", "right", "wrong"]`, true, ""},
		{"no solution", "wrong", `[]`, false, ""},
		{"no solution passes all tests", "wrong", `["wrong", "half"]`, true, blame.Refused},
		{"an empty reply gets a reward", "half", `["right"]`, false, blame.Refused},
		{"unusable tests", "unusable", `["right"]`, false, blame.Refused},
		{"no sandbox for the empty reply", "no sandbox", `["right"]`, false, blame.Outage},
		{"no sandbox for a solution", "wrong", `["no sandbox", "right"]`, true, blame.Outage},
	} {
		t.Run(c.name, func(t *testing.T) {
			scores[""] = scores[c.empty]
			r := withAbilities(reward.Reward{Score: func(_ context.Context, samples []reward.Sample) []reward.Score {
				return []reward.Score{scores[samples[0].Answer()]}
			}})
			found, err := r.CheckSolution(t.Context(), rollout.Task{Row: []byte(`{"solutions": ` + c.solutions + `}`)})
			assert.Equal(t, c.found, found)
			assert.Equal(t, c.blame, blame.Of(err), err)
		})
	}
}
