package python_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// startReal starts a worker that has the packages of .ci/pins/worlds.txt.
func startReal(t *testing.T) *worker {
	t.Helper()
	return startWorker(t, realPython(t))
}

func realPython(t *testing.T) string {
	t.Helper()
	interpreter := os.Getenv("FOCUS_WORLDS_PYTHON")
	if interpreter == "" {
		t.Skip("FOCUS_WORLDS_PYTHON is not set to a Python with the packages of .ci/pins/worlds.txt")
	}
	return interpreter
}

func score(w *worker, s object) object {
	w.t.Helper()
	return w.ok("score", object{"fn": "r", "samples": []object{s}})["scores"].([]any)[0].(object)
}

// Rewards of verl and TRL run as they were shipped.
func TestRealRewards(t *testing.T) {
	w := startReal(t)
	w.ok("load", object{"fn": "r", "kind": "reward", "path": "verl.utils.reward_score.gsm8k"})
	row := object{"answer": "18", "data_source": "openai/gsm8k"}
	assert.Equal(t, 1., score(w, reply("9 * 2 is 18.\n#### 18", row))["score"])
	assert.Equal(t, 0., score(w, reply("The answer is 18.", row))["score"])

	w.ok("load", object{"fn": "r", "kind": "reward", "path": "trl.rewards.format_rewards"})
	assert.Equal(t, 1., score(w, reply("<think>\nTwo.\n</think>\n4", object{}))["score"])
	assert.Equal(t, 0., score(w, reply("4", object{}))["score"])

	// This one starts a process of its own, which grades with math-verify.
	w.ok("load", object{"fn": "r", "kind": "reward", "path": "trl.rewards.accuracy_rewards", "name": "accuracy_reward"})
	assert.Equal(t, 1., score(w, reply(`\boxed{\frac{1}{2}}`, object{"solution": "$0.5$"}))["score"])
}

// The right answer of a data set gets the best score, also for rearc, whose entries do not survive a trip through JSON.
func TestRealReasoningGym(t *testing.T) {
	names := []string{
		"ab", "basic_arithmetic", "caesar_cipher", "chain_sum", "countdown", "dice", "family_relationships", "game_of_life", "gcd", "knights_knaves",
		"letter_counting", "maze", "mini_sudoku", "n_queens", "number_sorting", "rearc", "sokoban", "spell_backward", "tower_of_hanoi", "word_ladder",
	}
	w := startReal(t)
	program := `import json, sys, reasoning_gym
print(json.dumps([reasoning_gym.create_dataset(name, size=3, seed=5)[2]["answer"] for name in sys.argv[1:]]))`
	out, err := exec.Command(realPython(t), append([]string{"-c", program}, names...)...).Output()
	require.NoError(t, err)
	var answers []string
	require.NoError(t, json.Unmarshal(out, &answers))
	for i, name := range names {
		t.Run(name, func(t *testing.T) {
			w.t = t
			loaded := w.ok("load", object{"fn": "e", "kind": "environment", "path": "reasoning_gym", "name": name, "seed": 5, "args": object{"size": 3}})
			assert.Equal(t, 3., loaded["count"])
			task := w.ok("tasks", object{"fn": "e", "offset": 2, "count": 10})["tasks"].([]any)[0].(object)
			open := object{"fn": "e", "s": "s", "row": task["row"], "messages": task["messages"], "seed": 1}
			w.ok("open", open)
			end := w.ok("step", object{"s": "s", "text": "I think <answer>" + answers[i] + "</answer>"})
			assert.Equal(t, true, end["done"])
			assert.Equal(t, 1., end["outcome"])
			w.ok("open", open)
			assert.Less(t, w.ok("step", object{"s": "s", "text": "No idea."})["outcome"], 1.)
		})
	}
}

// Three discs on tower A go to tower C. A copy of the game is won as well, after its original went another way.
func TestRealTextArena(t *testing.T) {
	w := startReal(t)
	w.ok("load", object{"fn": "e", "kind": "environment", "path": "textarena", "name": "TowerOfHanoi-v0", "watch": true})
	assert.Equal(t, object{}, w.ok("probe", object{"fn": "e", "seed": 1}))
	w.ok("open", object{"fn": "e", "s": "a", "seed": 1})
	moves := []string{"[A C]", "[A B]", "[C B]", "[A C]", "[B A]", "[B C]", "[A C]"}
	for _, move := range moves[:3] {
		assert.Equal(t, false, w.ok("step", object{"s": "a", "text": move})["done"])
	}
	w.ok("fork", object{"s": "a", "to": "b"})
	assert.Contains(t, content(w.ok("step", object{"s": "a", "text": "[A B]"})), "invalid move")
	lost := w.ok("step", object{"s": "a", "text": "[A B]"})
	assert.Equal(t, true, lost["done"])
	assert.Less(t, lost["outcome"], 1.)
	var won object
	for _, move := range moves[3:] {
		won = w.ok("step", object{"s": "b", "text": "Next: " + move})
	}
	assert.Equal(t, true, won["done"])
	assert.Equal(t, 1., won["outcome"])
	w.ok("close", object{"s": "a"})
}

func TestRealSkyRL(t *testing.T) {
	w := startReal(t)
	row := object{"env_class": "gsm8k_multi_turn", "reward_spec": object{"ground_truth": "4"}}
	w.ok("load", object{"fn": "e", "kind": "environment", "path": "skyrl_gym", "watch": true})
	assert.Equal(t, object{}, w.ok("probe", object{"fn": "e", "row": row, "messages": prompt("2+2?"), "seed": 1}))
	w.ok("open", object{"fn": "e", "s": "a", "row": row, "messages": prompt("2+2?"), "seed": 1})
	again := w.ok("step", object{"s": "a", "text": "#### 5"})
	assert.Equal(t, false, again["done"])
	assert.Contains(t, content(again), "#### ANSWER")
	end := w.ok("step", object{"s": "a", "text": "#### 4"})
	assert.Equal(t, true, end["done"])
	assert.Equal(t, 1., end["reward"])

	w.ok("load", object{"fn": "e", "kind": "environment", "path": "testdata/real/echo.py", "name": "Counting"})
	w.ok("open", object{"fn": "e", "s": "b", "row": object{"start": 1}, "messages": prompt("Count!"), "seed": 1})
	assert.Equal(t, "We are at 2.", content(w.ok("step", object{"s": "b", "text": "2"})))
	assert.Equal(t, true, w.ok("step", object{"s": "b", "text": "3"})["done"])
}

func TestRealVerifiers(t *testing.T) {
	w := startReal(t)
	loaded := w.ok("load", object{"fn": "e", "kind": "environment", "path": "testdata/real/sums.py", "args": object{"largest": 2}})
	assert.Equal(t, 2., loaded["count"])
	task := w.ok("tasks", object{"fn": "e", "offset": 1, "count": 1})["tasks"].([]any)[0].(object)
	w.ok("open", object{"fn": "e", "s": "a", "row": task["row"], "messages": task["messages"], "seed": 1})
	end := w.ok("step", object{"s": "a", "text": "2"})
	assert.Equal(t, 2., end["outcome"], "the reward has the weight 2")
	assert.Equal(t, object{"correct": 1., "turns": 1.}, end["metrics"])
}

func TestRealGymnasium(t *testing.T) {
	w := startReal(t)
	w.ok("load", object{"fn": "e", "kind": "environment", "path": "testdata/real/echo.py", "name": "Letters", "watch": true})
	assert.Equal(t, object{}, w.ok("probe", object{"fn": "e", "seed": 1}))
	letters := content(w.ok("open", object{"fn": "e", "s": "a", "seed": 1}))
	assert.Equal(t, 0., w.ok("step", object{"s": "a", "text": "It is a, I think."})["reward"])
	end := w.ok("step", object{"s": "a", "text": letters})
	assert.Equal(t, 1., end["reward"])
	assert.Equal(t, true, end["done"])

	buttons := w.ask("load", object{"fn": "e", "kind": "environment", "path": "testdata/real/echo.py", "name": "Buttons"}).Err
	assert.Contains(t, buttons.Message, "the action_space of Buttons is Discrete(2), but focus sends text. Write a subclass")
}
