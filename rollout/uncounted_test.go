package rollout

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAnUncountedPartChangesNoScore(t *testing.T) {
	one, broken := new(1.0), &Failure{Class: FailureTask}
	for name, others := range map[string][]Part{
		"none":           nil,
		"a value":        {{Weight: 2, Value: one}},
		"does not apply": {{Weight: 2}},
		"broken":         {{Weight: 2, Failure: broken}},
	} {
		for _, observer := range []Part{{}, {Value: one}, {Failure: broken}, {Value: one, Agents: AgentScores{}}} {
			plain := State{Settled: &Transition{Done: true, Reward: one, Outcome: new(5.0)}, Parts: others}
			observer.Uncounted = true
			observed := plain
			observed.Parts = append([]Part{observer}, others...)
			assert.Equal(t, plain.Scores(), observed.Scores(), "%s beside %+v", name, observer)
			assert.False(t, observed.HasAgentScores(), name)
		}
	}
}
