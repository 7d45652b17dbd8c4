package python_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// Which function of a file is the reward. When there is doubt, the job does not start.
func TestChooseReward(t *testing.T) {
	const helper = "def normalize(text):\n    return text.strip()\n\n"
	cases := []struct {
		name, text string
		want       string // the function, or the error
		refused    bool
	}{
		{"a helper of the reward", helper + "def accuracy(prediction, reference):\n    return normalize(prediction) == reference\n", "accuracy", false},
		{"a helper that is passed on", helper + "def accuracy(reply, gt):\n    return gt in map(normalize, [reply])\n", "accuracy", false},
		{"a helper of a reward with unknown parameters", helper + "def grade(essay, pupil):\n    return normalize(essay) == pupil\n",
			"focus does not know which parameter of grade(essay, pupil) gets the reply of the model. For the messages, the calls, the row and the environment, take one parameter `episode: Episode`, after `from focus_rollouts import Episode`. For the last reply alone, name it `response`, or set `convention`", true},
		{"a function that may be a helper", helper + "def grade(essay, pupil):\n    return essay == pupil\n",
			"Set `name` to one of them:\n  normalize(text), line 1\n  grade(essay, pupil), line 4", true},
		{"a reward of a trainer beside other functions", "def load(path):\n    return path\n\ndef reward(completions, **kwargs):\n    return completions\n\ndef main(args):\n    return reward\n", "reward", false},
		{"a reward that another one uses", "def one(completion, answer, **kwargs):\n    return 1\n\ndef all_of(completions, answer, **kwargs):\n    return [one(c, a) for c, a in zip(completions, answer)]\n", "all_of", false},
		{"a test without parameters uses the reward", "def reward(response, answer):\n    return 1\n\ndef test_reward():\n    assert reward(1, 2)\n", "reward", false},
		{"a lambda", "reward = lambda response, answer: response == answer\n", "reward", false},
		{"no return", "def reward(response):\n    score = len(response)\n", "score.py:1: reward returns no score: it has no `return` with a value", true},
		{"it reads its arguments", "import argparse\n\nargs = argparse.ArgumentParser().parse_args(['--lr'])\n\ndef reward(response):\n    return 1\n",
			"this line ends Python while the file is imported. Put what the script does", true},
	}
	w := startWorker(t, "python3")
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			w.t = t
			path := filepath.Join(t.TempDir(), "score.py")
			require.NoError(t, os.WriteFile(path, []byte(c.text), 0o600))
			frame := object{"fn": "r", "kind": "reward", "path": path}
			if !c.refused {
				assert.Equal(t, c.want, w.ok("load", frame)["name"])
				return
			}
			got := w.ask("load", frame).Err
			assert.Equal(t, "unsupported", got.Kind)
			assert.Contains(t, got.Message, c.want)
		})
	}
}

// What a function asks for, and what it gets.
func TestArgumentsOfRewards(t *testing.T) {
	call := object{"role": "assistant", "content": "", "tool_calls": []object{{"name": "add", "arguments": object{"k": 2}}}}
	single := reply("4", object{"question": "2+2?", "answer": "4", "level": 3})
	single["single"] = true
	chat := reply("4", object{"prompt": []object{{"role": "user", "content": "2+2?"}}, "answer": "4"})
	chat["single"] = true
	tools := reply("4", object{"question": "2+2?", "answer": "4"})
	tools["completion"] = []object{call, {"role": "tool", "content": "4"}, {"role": "assistant", "content": "4"}}
	message := []any{object{"role": "assistant", "content": "4"}}
	cases := []struct {
		name, parameters, returns string
		sample                    object
		want                      any
	}{
		{"columns by name", "response, answer, level", "[response, answer, level]", single, []any{"4", "4", 3.}},
		{"the truth under another name", "reply, gold_answer", "[reply, gold_answer]", single, []any{"4", "4"}},
		{"the truth in place of a default", "reply, gold=None", "gold", single, "4"},
		{"a default of verl that is also a column", "solution_str, ground_truth, level=1", "level", single, 1.},
		{"a column that only other rows have", "response, hint", "hint", single, nil},
		{"the prompt", "prompt, completion, answer", "[prompt, completion]", single, []any{"2+2?", "4"}},
		{"the whole row", "response, row", "row['level']", single, 3.},
		{"a text prompt and one reply", "completions, prompts, **kwargs", "[completions[0], prompts[0]]", single, []any{"4", "2+2?"}},
		{"a function that reads messages", "completions, **kwargs", "[completions[0], completions[0][0]['content']]", single, []any{message, "4"}},
		{"a function that asks a judge", "completions, **kwargs", "[completions[0], {'message': {'content': 1}}['message']['content']]", single, []any{"4", 1.}},
		{"a prompt of messages", "completions, **kwargs", "completions[0]", chat, message},
		{"several messages", "completions, **kwargs", "[m['role'] for m in completions[0]]", tools, []any{"assistant", "tool", "assistant"}},
		{"tool calls", "completion, answer, state", "completion[0]['tool_calls'][0]['function']['arguments']", tools, object{"k": 2.}},
		{"token ids", "prompt, completions, prompt_ids, completion_ids", "[prompt_ids, completion_ids]", single, []any{[]any{9.}, []any{1., 2.}}},
	}
	w := startWorker(t, "python3")
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			w.t = t
			path := filepath.Join(t.TempDir(), "score.py")
			text := "def reward(" + c.parameters + "):\n    found = {'score': 1, 'got': " + c.returns + "}\n    return [found] if 'completions' in locals() and 'prompt' not in locals() else found\n"
			require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
			w.ok("load", object{"fn": "r", "kind": "reward", "path": path})
			got := w.ok("score", object{"fn": "r", "samples": []object{c.sample}})["scores"].([]any)[0].(object)
			assert.Equal(t, c.want, got["extra"].(object)["got"])
		})
	}
}

// Files in different folders can each have helpers with the same names, also when they import them
// only while a function runs.
func TestHelpersOfTwoFolders(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for name, code := range map[string]string{
		"a file":                     "from helpers import VALUE\ndef reward(response): return VALUE\n",
		"a folder":                   "from parts.helpers import VALUE\ndef reward(response): return VALUE\n",
		"a file, in the function":    "def reward(response):\n    from helpers import VALUE\n    return VALUE\n",
		"a folder, in the function":  "def reward(response):\n    import parts.helpers\n    return parts.helpers.VALUE\n",
		"a helper, in the function":  "import other\ndef reward(response): return other.value()\n",
		"helpers keep what they had": "def reward(response):\n    import helpers\n    helpers.VALUE += 10\n    return helpers.VALUE % 10 if helpers.VALUE > 20 else helpers.VALUE - 10\n",
	} {
		t.Run(name, func(t *testing.T) {
			if name != "a folder" && name != "a helper, in the function" {
				slowtest.Mark(t) // each case starts a worker
			}
			t.Parallel()
			w := startWorker(t, "python3")
			folders := []string{t.TempDir(), t.TempDir()}
			for i, folder := range folders {
				require.NoError(t, os.Mkdir(filepath.Join(folder, "parts"), 0o700))
				for file, text := range map[string]string{
					"helpers.py": "VALUE = " + string(rune('1'+i)), "parts/helpers.py": "VALUE = " + string(rune('1'+i)),
					"other.py": "def value():\n    from helpers import VALUE\n    return VALUE\n", "score.py": code, "again.py": code,
				} {
					require.NoError(t, os.WriteFile(filepath.Join(folder, file), []byte(text), 0o600))
				}
			}
			for _, file := range []string{"score.py", "again.py"} {
				for _, folder := range folders {
					w.ok("load", object{"fn": folder + file, "kind": "reward", "path": filepath.Join(folder, file)})
				}
				for range 2 {
					for i, folder := range folders {
						got := w.ok("score", object{"fn": folder + file, "samples": []object{reply("4", object{})}})
						assert.Equal(t, float64(i+1), got["scores"].([]any)[0].(object)["score"])
					}
				}
			}
		})
	}
}
