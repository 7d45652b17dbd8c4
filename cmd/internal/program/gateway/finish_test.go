package gateway

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/internal/batch/facts"
	"focus/rollout"
)

func TestRolloutBuilderEndsTheRolloutByItsStopCauses(t *testing.T) {
	refusal := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: facts.RefusedRequest}
	for _, c := range []struct {
		name   string
		causes stopCauses
		want   rollout.StopReason
	}{
		{"the program has ended by itself", stopCauses{}, rollout.StopAnswered},
		{"a limit", stopCauses{limit: rollout.StopMaxSteps}, rollout.StopMaxSteps},
		{"an unscored refusal goes before a limit", stopCauses{limit: rollout.StopMaxSteps, unscoredRefusal: refusal}, rollout.StopFailed},
		{"a failure leaves the rollout open", stopCauses{err: io.EOF, unscoredRefusal: refusal}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newForest(modelSaying(t, "a", agent.Config{}, Rules{}), newCounter())
			answerIn(t, f, chatRequest("go"))
			answerIn(t, f, chatRequest("go", "a", "on"))
			b := rolloutBuilder{model: f.model, expansion: rootExpansion(), causes: c.causes, counts: map[string]int{}}
			state, log := b.build(f.turns, rollout.StopAnswered, nil)
			require.Equal(t, c.want, state.Stop)
			require.Len(t, log, 2)
			require.Equal(t, map[string]int{"rows": 1, "turns.first": 1, "turns.same": 1, "tokens.trained": 2 * len(replyIDs("a"))}, state.Counts)
		})
	}
}

func TestRolloutBuilderScoresNoRolloutWithoutATurn(t *testing.T) {
	b := rolloutBuilder{model: &Model{}, expansion: rootExpansion(), counts: map[string]int{}}
	state, _ := b.build(nil, rollout.StopAnswered, nil)
	require.False(t, state.Reason().Scored())
	require.Equal(t, "no_turn", state.Failure.Cause)
}
