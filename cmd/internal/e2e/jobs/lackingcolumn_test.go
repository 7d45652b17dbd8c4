package jobs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/testkit/slowtest"
)

// jobOfTwoRows plays one rollout for a row with the column `bonus`, and one for a row without it.
func jobOfTwoRows(t *testing.T, keys string) string {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	rows := rowsFile(t, `{"prompt": "a"}`+"\n"+`{"prompt": "b", "bonus": 1}`)
	return jobFile(t, fmt.Sprintf("{tasks: %s, %s, python: {workers: 1}, search: {kind: group, size: 1}, policy: {kind: scripted, path: [x]}}", rows, keys))
}

func TestARowThatLacksAColumnGetsTheDefault(t *testing.T) {
	t.Parallel()
	for key, code := range map[string]string{
		"reward": "def score(response, bonus=1): return bonus == 1\n",
		"env":    "class Game:\n    def reset(self, bonus=1): self.bonus = bonus\n    def step(self, reply): return '', self.bonus == 1, True\n",
	} {
		now := ran(t, jobOfTwoRows(t, key+": "+textFile(t, "code.py", code)), "--out", newDir(t))
		assert.Equal(t, 2.0, now.Reward, "%s: the sum of both rollouts", key)
	}
}

func TestAListOfFalseIsFalse(t *testing.T) {
	t.Parallel()
	const manager = `from focus_rollouts.context import ContextManager
class Manager(ContextManager):
    def should_compact(self, rs, prompt): return [False]
    def compact(self, c): return [{"role": "user", "content": "Folded."}]
`
	keys := "context: " + textFile(t, "manager.py", manager) + ", reward: " + textFile(t, "score.py", "def score(response): return 1\n")
	now := ran(t, jobOfTwoRows(t, keys), "--out", newDir(t))
	assert.Zero(t, now.Folds)
}
