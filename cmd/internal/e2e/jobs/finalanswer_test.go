package jobs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/run/rundir"
)

func TestAFinalTurnNeedsAReader(t *testing.T) {
	t.Parallel()
	const oneStep = "--set=agent.max_steps=1"
	file := toolJob(t, postOffice, wrapInBox)
	now, before := ranByTwoRules(t, rundir.RulesOfOneLoop, file, oneStep)
	assert.Equal(t, []int{1, 2}, []int{now.TaskTurns, before.TaskTurns})
	assert.Equal(t, []float64{1, 1}, []float64{now.Reward, before.Reward})

	reader := "reward=" + textFile(t, "score.py", "def score(response): return float(response == 'Done.')")
	for set, turns := range map[string]int{"reward=env": 1, reader: 2, "agent.final_answer=true": 2, "agent.final_instruction=Now.": 2} {
		out := newDir(t)
		sum := ran(t, file, oneStep, "--set", set, "--out", out)
		assert.Equal(t, turns, sum.TaskTurns, set)
		assert.Equal(t, 1.0, sum.Reward, set)
		if strings.HasPrefix(set, "reward=") {
			said := allPrinted(t, "run", file, oneStep, "--set", reader, "--reuse", out, "--out", newDir(t))
			assert.Equal(t, turns == 1, strings.Contains(said, "the old run has no final answers"), said)
		}
	}
}
