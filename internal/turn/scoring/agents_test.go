package scoring

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestTheMeanIsOverTheAgentsThatMovedAndHaveAScore(t *testing.T) {
	var s rollout.State
	for _, name := range []string{"x", "o", "x", "referee"} {
		s = s.WithTurn(&rollout.Turn{Conversation: &rollout.Conversation{Name: name}})
	}
	for _, c := range []struct {
		name   string
		scores rollout.AgentScores
		want   *float64
	}{
		{"each agent counts once", rollout.AgentScores{"x": new(1.0), "o": new(2.0), "referee": new(6.0)}, new(3.0)},
		{"one has None", rollout.AgentScores{"x": new(1.0), "o": new(2.0), "referee": nil}, new(1.5)},
		{"one never moved", rollout.AgentScores{"x": new(1.0), "o": new(2.0), "referee": new(6.0), "absent": new(100.0)}, new(3.0)},
		{"all that moved have None", rollout.AgentScores{"x": nil, "o": nil, "referee": nil, "absent": new(1.0)}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, failure := OfRollout(s, nil, c.scores)
			require.Nil(t, failure)
			require.Equal(t, c.want, got)
		})
	}
}
