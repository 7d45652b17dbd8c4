package taskfile

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func withPrompt(prompt string) Config {
	return Config{Columns: Columns{Prompt: prompt}}
}

func TestPromptIsWhatTheUserMeant(t *testing.T) {
	const (
		sum   = `{"question": "q", "nums": [3, 5], "answer": 391}`
		bird  = `{"question": "q", "choices": ["cod", "wren"], "answer": 1}`
		birds = "q\nA. cod\nB. wren"
		begun = `{"prompt": [{"role": "user", "content": "q"}, {"role": "assistant", "content": "First,"}], "answer": 4}`
	)
	for _, c := range []struct {
		name       string
		file       string
		config     Config
		last, note string
	}{
		{"LaTeX", sum, withPrompt(`{question}\n{question} \boxed{answer} \frac{a}{b}`), `q\nq \boxed{answer} \frac{a}{b}`, ""},
		{"LaTeX in quotes", sum, withPrompt("{question}\n\boxed{answer} \text{answer}"), "q\n\\boxed{answer} \\text{answer}", "two backslashes"},
		{"doubled braces", sum, withPrompt(`{question} \boxed{{answer}} {{x}}`), `q \boxed{answer} {x}`, ""},
		{"truth shown", sum, withPrompt(`<a>{answer}</a>`), "<a>391</a>", "shows the model the truth"},
		{"truth meant", sum, withPrompt(`Reach {answer:plain}`), "Reach 391", ""},
		{"plain lists", sum, withPrompt(`{nums:plain} {nums:json} {nums:lines}`), "3, 5 [3, 5] 3\n5", ""},
		{"list with letters", sum, withPrompt(`{nums}`), "A. 3\nB. 5", "{nums:plain}"},
		{"name with a space", "The Text,Hint\nq,\n", withPrompt(`{the text}{hint}!`), "q!", ""},
		{"options", bird, Config{}, birds, "are added"},
		{"options named", bird, Config{Choices: "choices"}, birds, ""},
		{"options off", bird, Config{Choices: "none"}, "q", ""},
		{"options in template", bird, withPrompt("{question}\n{choices}"), birds, ""},
		{"options forgotten", bird, withPrompt("{question}"), "q", "does not show"},
		{"options of ARC", `{"question": "q", "choices": {"text": ["cod", "wren"], "label": ["A", "B"]}}`, Config{}, birds, "are added"},
		{"options in columns", "question,A,B,answer\nq,cod,wren,B\n", Config{}, birds, "are added"},
		{"an empty option", "question,A,B,C,D,answer\nq,cod,,wren,,C\n", Config{}, "q\nA. cod\nB. \nC. wren", "are added"},
		{"first option empty", "question,A,B,answer\nq,,wren,B\n", Config{}, "q\nA. \nB. wren", "are added"},
		{"all options empty", "question,A,B,answer\nq,,,B\n", Config{}, "q", ""},
		{"options of pandas", "question,choices,answer\nq,\"['cod', 'wren']\",B\n", Config{}, birds, "are added"},
		{"options of numpy", "question,choices,answer\nq,['cod' 'wren'],B\n", Config{}, birds, "are added"},
		{"options cut by numpy", "question,choices,answer\nq,['cod' ... 'wren'],B\n", Config{}, "q", "does not show"},
		{"messages of numpy", "prompt\n\"[{'role': 'system', 'content': 's'}\n {'role': 'user', 'content': 'a b'}]\"", Config{}, "a b", "read as these"},
		{"options with letters", `{"question": "q", "options": ["A)1", "B)2"], "answer": "B"}`, Config{}, "q\nA)1\nB)2", "are added"},
		{"options shown", `{"question": "(A) 3 (B) 4", "options": [3, 4], "answer": "B"}`, Config{}, "(A) 3 (B) 4", ""},
		{"options not counted", `{"question": "3 or 4?", "options": [3, 4], "answer": "B"}`, Config{}, "3 or 4?\nA. 3\nB. 4", "are added"},
		{"objects shown", `{"prompt": "A: cod B: wren", "options": [{"A": "cod"}, {"B": "wren"}], "answer": "B"}`, Config{}, "A: cod B: wren", ""},
		{"objects added", `{"prompt": "q", "options": [{"A": "cod", "B": null}, {"A": null, "B": "wren"}], "answer": "B"}`, Config{}, birds, "are added"},
		{"labelled objects", `{"prompt": "q", "choices": [{"label": "A", "text": "cod"}, {"label": "B", "text": "wren"}]}`, Config{}, birds, "are added"},
		{"labels out of order", `{"prompt": "q", "choices": [{"label": "B", "text": "cod"}, {"label": "A", "text": "wren"}]}`, Config{}, "q", "does not show"},
		{"passage unseen", `{"question": "q", "Passage": "long"}`, Config{}, "q", "does not see Passage"},
		{"passage shown", `{"prompt": "long q", "question": "q", "context": ["long"]}`, Config{}, "long q", ""},
		{"passage not meant", `{"question": "q", "passage": "long"}`, withPrompt("question"), "q", ""},
		{"code unseen", `{"input": "21", "code": "f", "output": "42"}`, Config{}, "21", "does not see code"},
		{"numbered options", `{"question": "q", "choice0": "cod", "choice1": "wren", "label": 1}`, Config{}, "q", "does not see choice0, choice1"},
		{"operands", `{"question": "q", "a": 1, "b": 2, "answer": 3}`, Config{}, "q", ""},
		{"container", `{"question": "q", "image": "python:3.12", "images": []}`, Config{}, "q", ""},
		{"picture ignored", `{"question": "q", "image": "a.png"}`, Config{IgnoreMedia: true}, "q", ""},
		{"chat template", `{"prompt": "[INST] q"}`, Config{}, "[INST] q", "control tokens"},
		{"reply dropped", begun, Config{}, "q", "tasks.prefill"},
		{"reply cut", begun, Config{Prefill: new(false)}, "q", ""},
		{"reply continued", begun, Config{Prefill: new(true)}, "First,", ""},
		{"messages as text", `{"prompt": "[{\"role\": \"user\", \"content\": \"q\"}]"}`, Config{}, "q", "list of messages"},
		{"other JSON as text", `{"prompt": "[{\"a\": 1}]"}`, Config{}, `[{"a": 1}]`, ""},
		{"ShareGPT", `{"conversations": [{"from": "human", "value": "q"}, {"from": "gpt", "value": "4"}]}`, Config{}, "q", "taken as the truth"},
		{"BFCL", `{"question": [[{"role": "user", "content": "q"}]]}`, Config{}, "q", ""},
		{"turn of BFCL", `{"question": [[{"role": "user", "content": "q"}], []]}`, withPrompt("question.0"), "q", ""},
		{"spaces after commas", "answer, prompt\n1, q\n", Config{}, "q", ""},
		{"position or text", "question,A,B,answer\nq,1,2,1\n", Config{Choices: "A"}, "q\nA. 1\nB. 2", "tasks.json_columns"},
		{"quote in a cell", "prompt\tanswer\na 5\" nail\t1\n", Config{}, `a 5" nail`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			set := opened(t, c.file, c.config)
			task, err := set.Task(0)
			require.NoError(t, err)
			require.Equal(t, c.last, task.Messages[len(task.Messages)-1].Content)
			require.Len(t, set.Notes(), min(1, len(c.note)))
			require.Contains(t, strings.Join(set.Notes(), ""), c.note)
		})
	}
}

func TestItemsOfTheResponsesInterface(t *testing.T) {
	task := rows(t, `[{"responses_create_params": {"input": [
		{"role": "user", "content": "q"},
		{"type": "reasoning", "summary": [{"type": "summary_text", "text": "hm"}], "content": null},
		{"type": "function_call", "id": "fc_1", "call_id": "c1", "name": "f", "arguments": "{\"a\": 1}"},
		{"type": "function_call", "call_id": "c2", "name": "g", "arguments": "{}"},
		{"type": "function_call_output", "call_id": "c1", "output": "3"}]}}]`)[0]
	require.Equal(t, []rollout.Message{
		rollout.User("q"),
		{Role: rollout.RoleAssistant, Reasoning: "hm", ToolCalls: []rollout.ToolCall{
			{ID: "c1", Name: "f", Arguments: json.RawMessage(`{"a": 1}`)}, {ID: "c2", Name: "g", Arguments: json.RawMessage(`{}`)},
		}},
		{Role: rollout.RoleTool, Content: "3", ToolCallID: "c1", Name: "f"},
	}, task.Messages)
}

func TestValuesArriveUnchanged(t *testing.T) {
	const truth, schema = `{"price":2.0,"note":null}`, `{"properties":{"z":{"default":null,"maximum":1.0}}}`
	row := `{"question":"q","solution":"s","final_answer":` + truth + `,"tools":[{"name":"f","parameters":` + schema + `}]}`
	task := rows(t, row+"\n"+`{"prompt": "other"}`)[0]
	require.Equal(t, row, string(task.OriginalRow()))
	require.Equal(t, truth, string(task.OriginalTruth()))
	require.Equal(t, `{"price":2}`, string(task.Truth))
	require.Equal(t, schema, string(task.Tools[0].Parameters))
}

func TestAnEmptyColumnIsNoPrompt(t *testing.T) {
	terminal := Config{Terminal: true}
	for _, c := range []struct {
		name, row string
		config    Config
		// column has the prompt. It is empty if the task has no messages.
		column, note, err string
	}{
		{name: "NeMo Gym", row: `{"responses_create_params": {"input": []}, "problem_statement": "a"}`, config: terminal, column: "problem_statement"},
		{name: "two empty columns", row: `{"prompt": [], "messages": " ", "problem_statement": "a"}`, config: terminal, column: "problem_statement"},
		{name: "CSV", row: "messages,problem_statement\n[],a\n", config: terminal, column: "problem_statement"},
		{name: "a code task", row: `{"prompt": [], "question": "a"}`, config: Config{Code: true}, column: "question", note: "prompt is empty"},
		{name: "an empty text", row: `{"prompt": "", "Question": "a"}`, column: "question", note: "prompt is empty, so the prompt is question"},
		{name: "an empty list", row: `{"messages": [], "question": "a"}`, column: "question", note: "messages is empty"},
		{name: "the environment writes it", row: `{"prompt": [], "question": "a"}`},
		{name: "all are empty", row: `{"prompt": "", "question": ""}`, err: "tasks.columns.prompt"},
		{name: "a named column", row: `{"a": "", "question": "b"}`, config: withPrompt("a"), err: "a is empty"},
	} {
		t.Run(c.name, func(t *testing.T) {
			set := opened(t, c.row, c.config)
			task, from, err := set.Explain(0)
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			if c.column == "" {
				require.Empty(t, task.Messages)
				return
			}
			require.Equal(t, c.column, from.Prompt)
			require.Len(t, task.Messages, 1)
			if c.note == "" {
				require.Empty(t, set.Notes())
				return
			}
			require.Contains(t, strings.Join(set.Notes(), "\n"), c.note)
		})
	}
}
