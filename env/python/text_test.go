package python

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// gymnasium stands for the package of that name: focus knows an environment by the package
// of its base class.
const gymnasium = `
class Env:
    pass

class Text:
    pass
`

const guess = `import random
import gymnasium

class Guess(gymnasium.Env):
    """Guess a digit."""
    action_space = gymnasium.Text()

    def reset(self, seed):
        self.secret, self.left = random.Random(seed).randint(0, 9), 3
        return "Which digit?", {}

    def step(self, action):
        self.left -= 1
        won = action == str(self.secret)
        return ("yes" if won else "no"), float(won), won, self.left == 0, {}
`

// reasoningGym stands for the package of that name, whose environments have their own tasks.
const reasoningGym = `
import re, sys, types

class Sums(list):
    def score_answer(self, answer, entry):
        return float(answer == entry["answer"])

def create_dataset(name, seed, size=5):
    return Sums({"question": f"{i}+1?", "answer": str(i + 1)} for i in range(size))

utils = types.ModuleType("reasoning_gym.utils")
utils.SYSTEM_PROMPTS = {"default": "Answer."}
utils.extract_answer = str
sys.modules["reasoning_gym.utils"] = utils
`

// An environment that has its own tasks.
func TestOwnTasks(t *testing.T) {
	slowtest.Mark(t)
	path := file(t, "reasoning_gym.py", reasoningGym)
	t.Setenv("PYTHONPATH", filepath.Dir(path))
	w := open(t, newHost(t, 2, time.Minute), EnvConfig{Path: "reasoning_gym", Name: "sums", Args: map[string]any{"size": 4}})
	list := w.Abilities().List
	all, err := list(t.Context(), 1, 0, 0)
	require.NoError(t, err)
	require.Len(t, all, 4)
	require.Equal(t, []rollout.Message{rollout.System("Answer."), rollout.User("2+1?")}, all[2].Messages)
	some, err := list(t.Context(), 1, 2, 1)
	require.NoError(t, err)
	require.Equal(t, all[2:3], some)
	_, tr, err := w.Step(t.Context(), begin(t, w, all[2]), rollout.Text{Content: "3"})
	require.NoError(t, err)
	require.True(t, tr.Done)
	require.Equal(t, 1.0, *tr.Outcome)
}

// An environment that reads text and makes a task from each seed.
func TestTextEnvironment(t *testing.T) {
	t.Parallel()
	h := sharedHost(t)
	path := file(t, "guess.py", guess)
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(path), "gymnasium.py"), []byte(gymnasium), 0o600))
	w := open(t, h, EnvConfig{Path: path})
	can := w.Abilities()
	require.Equal(t, env.ByFork, can.Branching())
	require.False(t, can.Unscored)
	require.Equal(t, can.Task(5, 1), can.Task(5, 1))
	require.NotEqual(t, can.Task(5, 1).Seed, can.Task(5, 2).Seed)
	wrong := rollout.Text{Content: "none"}
	envtest.Run(t, func(*testing.T) env.Env { return w },
		envtest.Case{Task: can.Task(5, 1), Script: []rollout.Action{wrong, rollout.Text{Content: "is it 3?"}, wrong}})

	s := begin(t, w, can.Task(5, 1))
	for digit := '0'; ; digit++ {
		next, tr, err := w.Finish(t.Context(), s, rollout.Text{Content: string(digit)})
		require.NoError(t, err)
		require.True(t, tr.Done)
		require.NoError(t, next.Close())
		if *tr.Reward == 1 {
			require.Equal(t, rollout.StopEnvDone, tr.Stop)
			break
		}
		require.Equal(t, rollout.StopMaxSteps, tr.Stop)
		s = begin(t, w, can.Task(5, 1))
	}
}

// Without this, the model would read the Python text of the list.
func TestChatMessagesAsObservations(t *testing.T) {
	t.Parallel()
	const game = `
class Game:
    def reset(self):
        return [{"role": "system", "content": "Be brief."}, {"role": "user", "content": "Which digit?"}]

    def step(self, action):
        return ([{"role": "user", "content": "no"}] if action == "1" else [1, 2]), 0.0, False
`
	w := open(t, sharedHost(t), EnvConfig{Path: file(t, "game.py", game), Convention: "gymnasium"})
	start, err := w.Reset(t.Context(), w.Abilities().Task(1, 0))
	require.NoError(t, err)
	require.Equal(t, []rollout.Message{rollout.System("Be brief."), rollout.User("Which digit?")}, start.Messages)
	next, tr, err := w.Step(t.Context(), start.Session, rollout.Text{Content: "1"})
	require.NoError(t, err)
	require.Equal(t, []rollout.Message{rollout.User("no")}, tr.Observations)
	next, tr, err = w.Step(t.Context(), next, rollout.Text{Content: "2"})
	require.NoError(t, err)
	require.Equal(t, []rollout.Message{rollout.User("[1, 2]")}, tr.Observations)
	require.NoError(t, next.Close())
}
