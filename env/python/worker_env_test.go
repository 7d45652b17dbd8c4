package python_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func prompt(text string) []object { return []object{{"role": "user", "content": text}} }

// call is the step of a session that calls a tool.
func call(session, tool string, arguments object) object {
	return object{"s": session, "call": object{"name": tool, "arguments": arguments}}
}

// content returns the text of the first message of an answer.
func content(answer object) string {
	messages := answer["messages"].([]any)
	text := messages[0].(object)["content"].(string)
	if len(messages) == 2 && messages[1].(object)["joins"] == true {
		text += messages[1].(object)["content"].(string)
	}
	return text
}

func TestToolsOfAClass(t *testing.T) {
	t.Parallel()
	w := startWorker(t, "python3")
	loaded := w.ok("load", object{"fn": "e", "kind": "environment", "path": "testdata/game.py", "name": "Game"})
	tools, err := json.Marshal(loaded["tools"])
	require.NoError(t, err)
	assert.Equal(t, "tools", loaded["replies"])
	assert.Equal(t, "rows", loaded["tasks"])
	assert.JSONEq(t, `[
		{"name": "guess", "description": "Compares a number with the secret one.", "parameters": {"type": "object", "required": ["number"], "properties": {
			"number": {"type": "integer", "description": "The number that you guess, as digits."},
			"mood": {"type": "string", "nullable": true, "description": "How you feel."}}}},
		{"name": "hint", "description": "Gives a hint.", "parameters": {"type": "object", "required": ["kind"], "properties": {
			"kind": {"type": "string", "enum": ["parity", "size"]},
			"numbers": {"type": "array", "items": {"type": "integer"}}}}}
	]`, string(tools))

	start := w.ok("open", object{"fn": "e", "s": "a", "row": object{"top": 5}, "messages": prompt("Guess! "), "seed": 1})
	assert.Equal(t, "Guess! I think of a number from 1 to 5.", content(start))
	assert.Contains(t, []string{"even", "odd"}, content(w.ok("step", call("a", "hint", object{"kind": "parity"}))))

	raised := w.ok("step", call("a", "hint", object{"kind": "size"}))
	assert.Equal(t, "{'error': 'no hints about the size'}", content(raised))
	assert.Equal(t, "testdata/game.py:29", raised["broke"].(object)["line"])

	for _, wrong := range []object{call("a", "guess", object{"numbr": 1}), call("a", "reset", nil), call("a", "shout", object{})} {
		refused := w.ok("step", wrong)
		assert.Equal(t, true, refused["refused"])
		assert.Contains(t, content(refused), "{'error': ")
	}

	for number := 1; content(w.ok("step", call("a", "guess", object{"number": number}))) != "Yes!"; number++ {
		require.Less(t, number, 5)
	}
	end := w.ok("step", object{"s": "a", "text": "Found it."})
	assert.Equal(t, true, end["done"])
	assert.Equal(t, 1., end["outcome"])

	w.ok("close", object{"s": "a", "keep": true})
	assert.Equal(t, true, w.ok("load", object{"fn": "r", "kind": "reward", "path": "testdata/trl.py", "name": "tries"})["sessions"])
	scores := w.ok("score", object{"fn": "r", "samples": []object{reply("", object{})}, "sessions": []string{"a"}})["scores"].([]any)
	assert.Positive(t, scores[0].(object)["score"])
	w.ok("close", object{"s": "a"})
}

// A copy has the same future as its original, whatever happens between in other sessions.
func TestForkedSessions(t *testing.T) {
	t.Parallel()
	w := startWorker(t, "python3")
	w.ok("load", object{"fn": "e", "kind": "environment", "path": "testdata/game.py", "name": "Game"})
	w.ok("open", object{"fn": "e", "s": "a", "row": object{"top": 1000}, "seed": 1})
	guess := object{"number": 0}
	first := content(w.ok("step", call("a", "guess", guess)))
	w.ok("fork", object{"s": "a", "to": "b"})
	w.ok("open", object{"fn": "e", "s": "c", "row": object{"top": 1000}, "seed": 1})
	assert.Equal(t, first, content(w.ok("step", call("c", "guess", guess))), "the same seed")
	second := content(w.ok("step", call("a", "guess", guess)))
	assert.NotEqual(t, first, second)
	assert.Equal(t, second, content(w.ok("step", call("b", "guess", guess))))
}

func TestProbe(t *testing.T) {
	t.Parallel()
	w := startWorker(t, "python3")
	for name, want := range map[string]object{"Game": {"draws_from": "random"}, "Generator": {"replay": "copy.deepcopy: cannot pickle 'generator' object"}} {
		w.ok("load", object{"fn": name, "kind": "environment", "path": "testdata/game.py", "name": name, "watch": true})
		assert.Equal(t, want, w.ok("probe", object{"fn": name, "row": object{}, "seed": 1}), name)
	}
	several := w.ask("load", object{"fn": "x", "kind": "environment", "path": "testdata/game.py"}).Err
	assert.Equal(t, "testdata/game.py has several environments. Set `name` to one of them: Game, Shared, Generator", several.Message)
}

// The first row of a job must have what `reset` asks for. In other rows null, which is no column, is None.
func TestColumnsOfReset(t *testing.T) {
	t.Parallel()
	w := startWorker(t, "python3")
	path := filepath.Join(t.TempDir(), "env.py")
	require.NoError(t, os.WriteFile(path, []byte("class Game:\n    def reset(self, answer, hint):\n        return f'hint: {hint}'\n"), 0o600))
	w.ok("load", object{"fn": "e", "kind": "environment", "path": path})
	row := object{"answer": 4}
	assert.Contains(t, w.ask("probe", object{"fn": "e", "row": row, "seed": 1}).Err.Message, "Game.reset asks for hint, but the row has only answer. Rename the parameter")
	assert.Equal(t, "hint: None", content(w.ok("open", object{"fn": "e", "s": "a", "row": row, "seed": 1})))
}

// A class whose method `step` returns a text, a reward and whether the episode ends reads text. It
// needs no base class.
func TestStepAndReset(t *testing.T) {
	t.Parallel()
	w := startWorker(t, "python3")
	for _, c := range []struct{ name, reset, step, tasks, start string }{
		{"as in Gymnasium", "self, *, seed=None, options=None): return 'Guess!', {}", "return text, 1.0, '3' in text, False, {}", "seeds", "Guess!"},
		{"as in Gym", "self): return 'Guess!'", "return text, 1.0, '3' in text, {'won': True}", "seeds", "Guess!"},
		{"a text, a reward and the end", "self, top, **row): return f'Up to {top}.'", "return text, 1.0, '3' in text", "rows", "A game. Up to 9."},
		{"any columns", "self, **row): self.top = row['top']", "return text, 1.0, '3' in text", "rows", "A game. "},
	} {
		path := filepath.Join(t.TempDir(), "env.py")
		text := "class Guess:\n    def reset(" + c.reset + "\n    def step(self, text): " + c.step + "\n    def helper(self): pass\n"
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		loaded := w.ok("load", object{"fn": "e", "kind": "environment", "path": path})
		assert.Equal(t, "text", loaded["replies"], c.name)
		assert.Equal(t, c.tasks, loaded["tasks"], c.name)
		task := object{"fn": "e", "s": c.name, "seed": 1}
		if c.tasks == "rows" {
			task["row"], task["messages"] = object{"top": 9}, prompt("A game. ")
		}
		assert.Equal(t, c.start, content(w.ok("open", task)))
		assert.Equal(t, false, w.ok("step", object{"s": c.name, "text": "2"})["done"], c.name)
		end := w.ok("step", object{"s": c.name, "text": "It is 3."})
		assert.Equal(t, true, end["done"], c.name)
		assert.Equal(t, 1., end["reward"], c.name)
	}
}

// A tool with the name `step` returns one value.
func TestToolStep(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "env.py")
	require.NoError(t, os.WriteFile(path, []byte("class Robot:\n    def reset(self, seed): pass\n    def step(self, metres: int): return 'moved'\n"), 0o600))
	assert.Equal(t, "tools", startWorker(t, "python3").ok("load", object{"fn": "e", "kind": "environment", "path": path})["replies"])
}
