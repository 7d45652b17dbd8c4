package taskfile

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyAWrongTaskIsAMistake(t *testing.T) {
	const sum = `{"question": "q", "answer": "7", "target": 3}`
	for _, c := range []struct {
		name, file string
		config     Config
		isMistake  bool
	}{
		{"no context", `{"question": "How many?", "context": "Bo has 7 cats."}`, Config{}, true},
		{"a question in other signs", `{"prompt": "Solve: what is 2+2", "question": "What is 2 + 2?"}`, Config{}, false},
		{"the solution of MBPP", `{"prompt": "Write f.", "code": "def g(): pass"}`, Config{}, false},
		{"the code of CRUXEval", `{"input": "21", "code": "def f(x): pass"}`, Config{}, true},
		{"the number of a table", `{"question": "q", "table": 4}`, Config{}, false},
		{"the text of Alpaca", `{"instruction": "Add 1.", "input": "2", "output": "3", "text": "Task: Add 1. Input: 2 Response: 3"}`, Config{}, false},
		{"the truth", sum, withPrompt("{question} Answer: {answer}"), true},
		{"a target to reach", sum, withPrompt("Reach {target}"), false},
		{"a target as the answer", sum, withPrompt("The answer is {target}"), true},
		{"a chat template", `{"prompt": "<s>[INST] q [/INST]"}`, Config{}, true},
		{"the start of a reply", `{"prompt": "q<|im_end|>\n<|im_start|>assistant\n"}`, Config{}, true},
		{"a question about a token", `{"prompt": "What does [INST] mean?"}`, Config{}, false},
		{"options added", `{"question": "q", "choices": ["a", "b"], "answer": "B"}`, Config{}, false},
		{"a letter without options", `{"question": "q", "choices": ["cod", "wren"], "answer": "B"}`, withPrompt("{question}"), true},
		{"a text without options", `{"question": "q", "choices": ["cod", "wren"], "answer": "cod"}`, withPrompt("{question}"), false},
		{"broken messages", `{"prompt": "[{\"role\": \"user\", \"content\": "}`, Config{}, true},
		{"a row of sums", "prompt,answer\nq,1\nTotal,1\n", Config{}, true},
		{"a decimal comma", "prompt;answer\nq;1,250\n", Config{}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			set := opened(t, c.file, c.config)
			assert.NotEmpty(t, set.Notes())
			assert.Equal(t, c.isMistake, len(set.Mistakes()) > 0, set.Notes())
		})
	}
}
