package search

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestThePilotComparesEachAgentWithItself(t *testing.T) {
	for _, c := range []struct {
		name string
		// ofX has the score of x in each rollout. Its opponent gets the rest of 1.
		ofX  []float64
		same bool
	}{
		{"the same player wins", []float64{1, 1}, true},
		{"each player wins once", []float64{1, 0}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := New(NewTree("t", rollout.Task{ID: "t"}), Group{Size: len(c.ofX)}.Strategy(), Config{})
			require.NoError(t, err)
			for _, score := range c.ofX {
				end := rollout.State{Stop: rollout.StopAnswered}
				end.Settled = &rollout.Transition{Outcome: new(0.5), Agents: rollout.AgentScores{"x": &score, "o": new(1 - score)}}
				for _, name := range []string{"x", "o"} {
					end = end.WithTurn(&rollout.Turn{Conversation: &rollout.Conversation{Name: name}})
				}
				x, _ := s.Next()
				require.NoError(t, s.Apply(Result{Ticket: x.Ticket, Path: []Checkpoint{{State: end}}, Attempt: 1}))
			}
			_, same := commonReturn(s.Tree())
			require.Equal(t, c.same, same)
		})
	}
}
