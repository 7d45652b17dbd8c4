package reward

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/rollout"
)

func TestAServiceScoresAgents(t *testing.T) {
	ofProgram := Sample{Agents: map[string][]rollout.Message{"x": {rollout.Assistant("move")}}}
	require.Equal(t, "move", requestOf([]Sample{ofProgram}).Samples[0].Agents["x"][0].Content)
	for _, c := range []struct {
		name, answer string
		sample       Sample
		want         Score
		cause        string
	}{
		{name: "only the agents", answer: `{"agents": {"x": true, "o": null}}`, sample: ofProgram, want: Score{Agents: rollout.AgentScores{"x": new(1.0), "o": nil}}},
		{
			name: "a score and a metric beside them", answer: `{"reward": 2, "agents": {"x": 0}, "moves": 3}`, sample: ofProgram,
			want: Score{Value: new(2.0), Agents: rollout.AgentScores{"x": new(0.0)}, Extra: []byte(`{"moves":3}`)},
		},
		{name: "a number of agents is a metric", answer: `{"score": 1, "agents": 2}`, sample: ofProgram, want: Score{Value: new(1.0), Extra: []byte(`{"agents":2}`)}},
		{name: "without a program the key is a metric", answer: `{"score": 1, "agents": {"x": 0}}`, want: Score{Value: new(1.0), Extra: []byte(`{"agents":{"x":0}}`)}},
		{name: "an error", answer: `{"error": "bug", "agents": {"x": 1}}`, sample: ofProgram, cause: CauseRaised},
		{name: "a score is no number", answer: `{"agents": {"x": "won"}}`, sample: ofProgram, cause: CauseNotANumber},
	} {
		t.Run(c.name, func(t *testing.T) {
			scores, failure := readScores([]byte(`{"scores": [`+c.answer+`]}`), []Sample{c.sample}, blame.Outages{})
			require.Nil(t, failure)
			if c.cause != "" {
				assert.Equal(t, c.cause, scores[0].Failure.Cause)
				return
			}
			assert.Equal(t, c.want, scores[0])
		})
	}
}

func TestTheRewardEnvPassesOnWhatTheEnvironmentHasGiven(t *testing.T) {
	own := rollout.AgentScores{"x": new(2.0)}
	got := Env().Score(t.Context(), []Sample{{Outcome: new(-0.5)}, {}, {AgentOutcomes: own}})
	assert.Equal(t, []Score{{Value: new(-0.5)}, {}, {Agents: own}}, got)
}
