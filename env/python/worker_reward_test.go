package python_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

const sigusr1 = syscall.SIGUSR1

// Each convention of worlds.md is one file of a user. The worker recognises it and calls it in its own way.
func TestRewardConventions(t *testing.T) {
	t.Parallel()
	four, five := reply("4", object{"answer": "4", "solution": "4"}), reply("is it 5?", object{"answer": "4", "solution": "4"})
	thinking := reply("<think>5?</think>4", object{"answer": "4"})
	thinking["completion"] = []object{{"role": "assistant", "content": "4", "reasoning_content": "5?"}}
	cases := []struct {
		file, name, convention string
		args                   object
		samples                []object
		want                   string // the scores as JSON
	}{
		{"trl.py", "length", "trl", nil, []object{four, five}, `[{"score":1},{"score":8}]`},
		{"trl.py", "correct", "trl", nil, []object{four, five}, `[{"score":1},{"score":0}]`},
		{"trl.py", "judge", "trl", nil, []object{four, five}, `[{"score":0.5},{"score":0.5}]`},
		{"trl.py", "some", "trl", nil, []object{four, five}, `[{"score":1,"extra":{"words":1}},{"score":null,"extra":{"words":3}}]`},
		{"trl.py", "best", "trl", nil, []object{five, four}, `[{"score":1},{"score":0}]`},
		{"verl.py", "", "verl", nil, []object{reply("= 4", object{"answer": "4", "data_source": "d", "extra_info": object{"index": 3}})},
			`[{"score":1,"extra":{"found":"4","source":"d","rest":{"index":3,"seen":true, "num_turns": 2, "rollout_reward_scores": {}}}}]`},
		{"verl.py", "number", "verl", nil, []object{five}, `[{"score":0}]`},
		{"verl.py", "slow", "verl", nil, []object{four}, `[{"score":1}]`},
		{"verl.py", "batch", "verl-batch", nil, []object{four, five}, `[{"score":1},{"score":0}]`},
		{"verifiers.py", "correct", "verifiers", nil, []object{four}, `[{"score":1}]`},
		{"verifiers.py", "informed", "verifiers", nil, []object{reply("4", object{"answer": "4", "info": `{"level":3}`})}, `[{"score":3}]`},
		{"verifiers.py", "ranked", "trl", nil, []object{four, five}, `[{"score":1},{"score":0}]`},
		{"slime.py", "", "slime", object{"scale": 2}, []object{four}, `[{"score":1,"extra":{"scale":2}}]`},
		{"areal.py", "", "areal", nil, []object{four}, `[{"score":3}]`},
		{"openrlhf.py", "", "openrlhf", nil, []object{four, five}, `[{"score":1},{"score":0}]`},
		{"logs.py", "", "openrlhf", nil, []object{four, five},
			`[{"score":1,"extra":{"acc":true,"parts":{"a":"nan","b":2}}},{"score":0,"extra":{"acc":false,"parts":{"a":"nan","b":2}}}]`},
		{"rllm.py", "", "rllm", nil, []object{four}, `[{"score":1,"extra":{"found":"4"}}]`},
		{"nemo.py", "", "nemo-rl", nil, []object{four}, `[{"score":1}]`},
		{"plain.py", "", "plain", nil, []object{reply("It is 4.", object{"answer": "4"})}, `[{"score":1}]`},
		{"two.py", "correct", "plain", nil, []object{thinking}, `[{"score":1}]`},
		{"trl.py", "length", "trl", nil, []object{thinking}, `[{"score":18}]`},
		{"callable.py", "", "trl", object{"most": 3}, []object{four, five}, `[{"score":1},{"score":0}]`},
		{"callable.py", "at_most", "trl", object{"limit": 3}, []object{four, five}, `[{"score":1},{"score":0}]`},
		{"script.py", "", "trl", nil, []object{four}, `[{"score":1}]`},
	}
	w := startWorker(t, "python3")
	for _, c := range cases {
		t.Run(c.file+" "+c.name, func(t *testing.T) {
			w.t = t
			loaded := w.ok("load", object{"fn": "r", "kind": "reward", "path": "testdata/" + c.file, "name": c.name, "args": c.args})
			assert.Equal(t, c.convention, loaded["convention"])
			scores, err := json.Marshal(w.ok("score", object{"fn": "r", "samples": c.samples})["scores"])
			require.NoError(t, err)
			assert.JSONEq(t, c.want, string(scores))
		})
	}
}

func TestRewardsThatCannotBeUsed(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	cases := []struct{ file, name, kind, line, message string }{
		{"two.py", "", "unsupported", "", "testdata/two.py has several functions that can be the reward. Set `name` to one of them:\n  polite(response), line 1\n  correct(response, answer), line 5"},
		{"none.py", "", "unsupported", "", "testdata/none.py defines no function"},
		{"unknown.py", "grade", "unsupported", "", "focus does not know which parameter of grade(essay, pupil) gets the reply of the model"},
		{"plain.py", "score", "unsupported", "", "has no function score; it has last_number, reward"},
		{"training.py", "", "unsupported", "", "testdata/training.py:12: this line trains (trainer.train), and it runs when the file is imported"},
		{"missing.py", "", "unsupported", "testdata/missing.py:1", "No module named 'package_that_nobody_has'"},
		{"syntax.py", "", "raised", "testdata/syntax.py:2", "(syntax.py, line 2)"},
		{"absent.py", "", "unsupported", "", "testdata/absent.py: there is no such file"},
	}
	w := startWorker(t, "python3")
	for _, c := range cases {
		t.Run(c.file+" "+c.name, func(t *testing.T) {
			w.t = t
			got := w.ask("load", object{"fn": "r", "kind": "reward", "path": "testdata/" + c.file, "name": c.name}).Err
			assert.Equal(t, c.kind, got.Kind)
			assert.Equal(t, c.line, got.Line)
			assert.Contains(t, got.Message, c.message)
		})
	}
	t.Run("a script that runs for long", func(t *testing.T) {
		w.t = t
		path := filepath.Join(t.TempDir(), "train.py")
		require.NoError(t, os.WriteFile(path, []byte("def reward(response): return 1\ndef main():\n    while True: open(__file__ + '.begun', 'wb').close()\nmain()\n"), 0o600))
		w.send("load", object{"fn": "r", "kind": "reward", "path": path, "limit": 0.1})
		got := w.interruptAfter(path + ".begun").Err
		assert.Equal(t, path+":3", got.Line)
		assert.Contains(t, got.Message, "this line still runs after 0.1 s while the file is imported. Put what the script does")
	})
	t.Run("a module in the working directory", func(t *testing.T) {
		w.t = t
		assert.Equal(t, "reward", w.ok("load", object{"fn": "r", "kind": "reward", "path": "testdata.plain"})["name"])
	})
	t.Run("a module that is not installed", func(t *testing.T) {
		w.t = t
		got := w.ask("load", object{"fn": "r", "kind": "reward", "path": "nobody.has.this"}).Err
		assert.Contains(t, got.Message, "nobody.has.this is neither a file nor a module of ")
	})
}

// The table of worlds.md, section 5: what breaks is never a score.
func TestResultsOfRewards(t *testing.T) {
	t.Parallel()
	cases := []struct{ answer, want string }{
		{"nan", "value returned 'nan'; a score is a finite number, or None if the reward does not apply"},
		{"infinity", "value returned 'inf'; a score is a finite number"},
		{"text", "value returned the text 'good'; a text is never a score"},
		{"odd", "value returned 'a Odd that cannot be shown'; a score is"},
		{"no score", "value returned {'found': 1}; a dict needs the key `score`"},
		{"nothing", `{"score":null}`},
		{"true", `{"score":1}`},
		{"numeral", "value returned the text '0.5'; a text is never a score"},
		{"pair", `{"score":1}`},
		{"tensor", `{"score":0.25}`},
	}
	w := startWorker(t, "python3")
	w.ok("load", object{"fn": "r", "kind": "reward", "path": "testdata/faults.py", "name": "value"})
	for _, c := range cases {
		t.Run(c.answer, func(t *testing.T) {
			w.t = t
			scores := w.ok("score", object{"fn": "r", "samples": []object{reply("", object{"answer": c.answer})}})["scores"].([]any)
			got := scores[0].(object)
			if c.want[0] == '{' {
				assert.Equal(t, mustObject(t, c.want), got)
				return
			}
			assert.Contains(t, got["err"].(object)["message"], c.want)
			assert.Equal(t, "testdata/faults.py:22", got["err"].(object)["line"])
		})
	}
	t.Run("extras that are no JSON", func(t *testing.T) {
		w.t = t
		scores := w.ok("score", object{"fn": "r", "samples": []object{reply("", object{"answer": "extras"})}})["scores"].([]any)
		extra := scores[0].(object)["extra"].(object)
		assert.Equal(t, "{1, 2}", extra["odd"])
		assert.Equal(t, "nan", extra["('a', 'b')"])
		assert.Less(t, len(extra["huge"].(string)), 11_000)
		assert.Equal(t, 1., scores[0].(object)["score"])
	})
	t.Run("too few scores", func(t *testing.T) {
		w.t = t
		w.ok("load", object{"fn": "b", "kind": "reward", "path": "testdata/trl.py", "name": "too_few"})
		got := w.ask("score", object{"fn": "b", "samples": []object{reply("a", object{}), reply("b", object{})}}).Err
		assert.Equal(t, "too_few returned 1 scores; there are 2 samples", got.Message)
	})
}

func mustObject(t *testing.T, text string) (o object) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &o))
	return o
}

func TestFaultsOfRewards(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	cases := []struct{ name, kind, errType, line string }{
		{"raises", "raised", "TypeError", "testdata/faults.py:40"},
		{"leaves", "raised", "SystemExit", "testdata/faults.py:48"},
		{"leaves_later", "raised", "SystemExit", "testdata/faults.py:53"},
		{"prints", "", "", ""},
		{"reads", "raised", "EOFError", "testdata/faults.py:64"},
		{"loops", "limit", "Limit", "testdata/faults.py:77"},
		{"backtracks", "limit", "Limit", "testdata/faults.py:75"},
		{"sleeps", "limit", "Limit", "testdata/faults.py:79"},
		{"waits", "limit", "Limit", ""},
		{"catches", "limit", "Limit", "testdata/faults.py:95"},
		{"evaluates", "raised", "SyntaxError", "testdata/faults.py:99"},
	}
	w := startWorker(t, "python3")
	sample := []object{reply("", object{})}
	w.ok("load", object{"fn": "quick", "kind": "reward", "path": "testdata/faults.py", "name": "quick"})
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			w.t = t
			w.ok("load", object{"fn": "r", "kind": "reward", "path": "testdata/faults.py", "name": c.name})
			limit := 60.
			if c.kind == "limit" {
				limit = 0.05
			}
			begun := filepath.Join(t.TempDir(), "begun")
			id := w.send("score", object{"fn": "r", "samples": []object{reply(begun, object{})}, "limit": limit})
			var got answer
			switch {
			case c.name == "waits": // an async call ends without a signal
				got = w.receive()
			case c.kind == "limit":
				got = w.interruptAfter(begun)
			default:
				got = w.interrupt()
			}
			assert.Equal(t, id, got.ID)
			assert.Equal(t, c.kind, got.Err.Kind)
			assert.Equal(t, c.errType, got.Err.Type)
			if c.name != "catches" && c.name != "loops" { // the line of a loop is chance
				assert.Equal(t, c.line, got.Err.Line)
			}
			assert.NotContains(t, got.Err.Trace, "focus_worker/")
			w.ok("score", object{"fn": "quick", "samples": sample})
		})
	}
}

// The limit of an async call does not count the time in which the worker ran other calls.
func TestAsyncCallDoesNotPayForOthers(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	w := startWorker(t, "python3")
	for _, name := range []string{"quick", "naps", "after_nap"} {
		w.ok("load", object{"fn": name, "kind": "reward", "path": "testdata/faults.py", "name": name})
	}
	sample := []object{reply("", object{})}
	id := w.send("score", object{"fn": "after_nap", "samples": sample, "limit": 2})
	for range 3 { // the async call begins to wait between them
		w.ok("score", object{"fn": "quick", "samples": sample})
	}
	w.ok("score", object{"fn": "naps", "samples": sample})
	got := w.receive()
	assert.Equal(t, id, got.ID)
	assert.Empty(t, got.Err)
}

// A call that waits holds up no other, and random numbers depend on the seed alone.
func TestScoresTogether(t *testing.T) {
	t.Parallel()
	w := startWorker(t, "python3")
	w.ok("load", object{"fn": "slow", "kind": "reward", "path": "testdata/faults.py", "name": "waits"})
	w.ok("load", object{"fn": "chance", "kind": "reward", "path": "testdata/trl.py", "name": "chance"})
	sample := []object{reply("", object{})}
	// A timed call outlasts its limit until it is stopped.
	waiting := w.send("score", object{"fn": "slow", "samples": sample, "limit": 0.2, "timed": true})
	first := w.ok("score", object{"fn": "chance", "samples": sample})
	assert.Equal(t, first, w.ok("score", object{"fn": "chance", "samples": sample}))
	w.send("stop", object{"id": waiting})
	late := w.receive()
	assert.Equal(t, waiting, late.ID)
	assert.Equal(t, "limit", late.Err.Kind)
}
