package jobs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAFinalTurnNeedsAReader(t *testing.T) {
	t.Parallel()
	const oneStep = "--set=agent.max_steps=1"
	file := toolJob(t, postOffice, wrapInBox)
	now := ran(t, file, oneStep, "--out", newDir(t))
	assert.Equal(t, 1, now.TaskTurns)
	assert.Equal(t, 1.0, now.Reward)

	const replaces = "--set=warnings.env-reward-unused=ignore"
	reader := "reward=" + textFile(t, "score.py", "def score(response): return float(response == 'Done.')")
	for set, turns := range map[string]int{"reward=env": 1, reader: 2, "agent.final_answer=true": 2, "agent.final_instruction=Now.": 2} {
		out := newDir(t)
		sum := ran(t, file, oneStep, replaces, "--set", set, "--out", out)
		assert.Equal(t, turns, sum.TaskTurns, set)
		assert.Equal(t, 1.0, sum.Reward, set)
		if strings.HasPrefix(set, "reward=") {
			said := allPrinted(t, "run", file, oneStep, replaces, "--set", reader, "--reuse", out, "--out", newDir(t))
			assert.Equal(t, turns == 1, strings.Contains(said, "the old run has no final answers"), said)
		}
	}
}

// Each job makes the right call in its second reply. A turn in which that call cannot run must not be sampled.
func TestAMethodIsNoReaderOfAFinalTurn(t *testing.T) {
	t.Parallel()
	file := toolJob(t, postOffice, `{"name": "wrap", "arguments": {"wrapping": "paper"}}`, wrapInBox)
	search := "search=" + textFile(t, "one.py", "async def search(t): await t.expand([t.root])")
	fold := "context=" + textFile(t, "same.py", "def compact(c): return None")
	credit := "credit=" + textFile(t, "own.py", "def advantages(rollouts): return [r.reward for r in rollouts]")
	for _, set := range []string{search, fold, credit} {
		sum := ran(t, file, "--set=agent.max_steps=1", "--set", set, "--out", newDir(t))
		assert.Equal(t, 1, sum.TaskTurns, set)
		assert.Equal(t, 0.0, sum.Reward, set)
	}

	// The second turn is due for a fold, after which only a final turn could follow.
	summary := "context={kind: summarize, trigger: {kind: turns, every: 1}}"
	sum := ran(t, file, "--set=agent.max_steps=2", "--set", summary, "--out", newDir(t))
	assert.Equal(t, 2, sum.TaskTurns)
	assert.Equal(t, 1.0, sum.Reward)
}
