package codetask

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

func TestRowsAsPublished(t *testing.T) {
	piped := Tests{Cases: []Case{{Input: "1\n2", Output: "HIDDEN"}}}
	leet := Tests{Names: []string{"f"}, Imports: true, Cases: []Case{{Input: "[[1],2]", Output: `"HIDDEN"`}}}
	packed := func(text string) string {
		return `{"starter_code": "def f(a, b):", "metadata": "{\"func_name\": \"f\"}", "public_test_cases": "[]", "private_test_cases": "` + text + `"}`
	}
	for name, c := range map[string]struct {
		row, shows string
		want       Tests
	}{
		"HumanEval": {`{"prompt": "def f():\n", "entry_point": "f", "test": "def check(c): HIDDEN", "canonical_solution": "HIDDEN"}`, "`f`",
			Tests{Asserts: []string{"def check(c): HIDDEN\ncheck(f)\n"}, Names: []string{"f"}, Given: "def f():\n"}},
		"MBPP": {`{"code": "def g(): HIDDEN\r\ndef sum(a): g()", "test_imports": ["import re"], "test_list": ["assert sum(1)", "assert sum(HIDDEN)"]}`, "assert sum(1)",
			Tests{Asserts: []string{"assert sum(1)", "assert sum(HIDDEN)"}, Names: []string{"sum"}, Setup: "import re\n"}},
		"one assert":      {`{"code": "def f(a): 1", "test_list": ["assert f(HIDDEN)"]}`, "`f`", Tests{Asserts: []string{"assert f(HIDDEN)"}, Names: []string{"f"}}},
		"APPS with lines": {`{"starter_code": "", "solutions": "HIDDEN", "input_output": "{\"inputs\": [[\"1\", \"2\"]], \"outputs\": [[\"HIDDEN\"]]}"}`, "standard input", piped},
		"TACO with a function": {`{"input_output": {"fn_name": "f", "inputs": [[1]], "outputs": [["HIDDEN"]]}}`, "`f`",
			Tests{Names: []string{"f"}, Imports: true, Cases: []Case{{"[1]", `["HIDDEN"]`, true}}}},
		"open-r1": {`{"verification_info": {"language": "python", "test_cases": [{"fn_name": null, "input": "1\n2", "output": "HIDDEN", "type": "stdin_stdout"}]}}`, "standard input", piped},
		"verl":    {`{"reward_model": {"ground_truth": "{\"inputs\": [\"1\\n2\"], \"outputs\": [\"HIDDEN\"]}"}}`, "standard input", piped},
		// Python's pickle, zlib and base64 wrote these.
		"LiveCodeBench, short":      {packed("eJxrYJnqzQABPe7R1UqZeQWlJUpWCkrRhrExeUZKOgpK+aUlULEYJQ9PFxdXvxglkHhJanFJSWVBKkgmrTQvuSQzPy8xR6k2dooeAOAvGQs="), "def f(a, b):", leet},
		"LiveCodeBench, long":       {packed("eJztybEJwlAUQFEFF3CD8GoRtLSOoI21kKQQiRCQJOBPISI4hLu4ngQcwfKc8t7X7PiZTyfFI5q2H1JssihWVdmuY5FFN6RfK2O3z/PtoYyxp/qW0r2vx3MZ2nNquvZ0jWeVAQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB/915+ARfFSHc="), "def f(a, b):", leet},
		"LiveCodeBench, protocol 3": {packed("eJxrYI5wZ2BgiK5WyswrKC1RslJQijaMjckzUtJRUMovLYGKxSh5eLq4uPrFKIHES1KLS0oqC1JBMmmlecklmfl5iTlKtbGFDHoAnY0X0w=="), "def f(a, b):", leet},
	} {
		got, err := Read(gjson.Parse(c.row), gjson.Result{})
		require.NoError(t, err, name)
		assert.Equal(t, c.want, got, name)
		prompt := Ask(gjson.Parse(c.row), gjson.Result{}, "Why?")
		assert.Contains(t, prompt, c.shows, name)
		assert.NotContains(t, prompt, "HIDDEN", name)
	}
}

func TestANamedColumnDecides(t *testing.T) {
	row := gjson.Parse(`{"tests": [{"input": "1", "output": "1"}], "mine": {"fn_name": "f", "inputs": [[1]], "outputs": [2]}}`)
	got, err := Read(row, row.Get("mine"))
	require.NoError(t, err)
	assert.Equal(t, []Case{{"[1]", "2", true}}, got.Cases)
	assert.Contains(t, Ask(row, row.Get("mine"), "Why?"), "`f`")
}

func TestRowsWithoutUsableTests(t *testing.T) {
	for row, want := range map[string]string{
		`{"test": "x"}`:           "has no tests",
		`{"test_list": []}`:       "test_list: there is no test",
		`{"test_list": ["f(1)"]}`: "test 1",
		`{"input_output": ""}`:    "input_output: there is no test",
		`{"input_output": {"inputs": ["1"], "outputs": []}}`:                               "1 inputs and 0 outputs",
		`{"input_output": {"inputs": [[[1]]], "outputs": ["1"]}}`:                          "fn_name",
		`{"tests": [{"input": "1"}]}`:                                                      "an output",
		`{"verification_info": {"language": "cpp"}}`:                                       "only Python",
		`{"private_test_cases": "eJw="}`:                                                   "no list or object",
		`{"public_test_cases": [{"input": "1", "output": "1", "testtype": "functional"}]}`: "func_name",
		`{"test": "assert 1", "entry_point": "a.b"}`:                                       "not the name",
	} {
		_, err := Read(gjson.Parse(row), gjson.Result{})
		assert.ErrorContains(t, err, want, row)
	}
}

func TestTheCodeOfAReply(t *testing.T) {
	const f = "def f(x):\n    return 1\n"
	for _, reply := range []string{
		f, "```\n" + f + "```", "Here: ```python\n" + f, "```python\ndef f(): 0\n```\nBetter:\n```Python\n" + f + "```",
		"```py\n" + f + "```\n```python\nprint(f(1))\n```\n```text\ndef f(\n```", "1. So\n   ```python\n   def f(x):\n       return 1\n   ```",
	} {
		assert.Equal(t, f, Tests{Names: []string{"f"}}.Code(reply), reply)
	}
	assert.Equal(t, "input()\n", Tests{}.Code("```python\ninput()\n```\nIt prints\n```\n1\n```"))
}
