package codetask

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

func TestRowsAsPublished(t *testing.T) {
	program := Tests{Cases: []Case{{Input: "1\n2", Output: "HIDDEN"}}}
	leetCode := Tests{Names: []string{"f"}, Imports: true, Cases: []Case{{Input: "[[1],2]", Output: `"HIDDEN"`}}}
	packed := func(text string) string {
		return `{"starter_code": "def f(a, b):", "metadata": "{\"func_name\": \"f\"}", "public_test_cases": "[]", "private_test_cases": "` + text + `"}`
	}
	for _, c := range []struct {
		name, row, shows string
		want             Tests
	}{
		{"HumanEval", `{"prompt": "def f():\n", "entry_point": "f", "test": "def check(c): HIDDEN", "canonical_solution": "HIDDEN"}`, "`f`",
			Tests{Asserts: []string{"def check(c): HIDDEN\ncheck(f)\n"}, Names: []string{"f"}, Given: "def f():\n"}},
		{"MBPP", `{"code": "def g(): HIDDEN\r\ndef sum(a): g()", "test_imports": ["import re"], "test_list": ["assert sum(1)", "assert sum(HIDDEN)"]}`, "assert sum(1)",
			Tests{Asserts: []string{"assert sum(1)", "assert sum(HIDDEN)"}, Names: []string{"sum"}, Setup: "import re\n"}},
		{"one assert", `{"code": "def f(a): 1", "test_list": ["assert f(HIDDEN)"]}`, "`f`", Tests{Asserts: []string{"assert f(HIDDEN)"}, Names: []string{"f"}}},
		{"APPS with lines", `{"starter_code": "", "solutions": "HIDDEN", "input_output": "{\"inputs\": [[\"1\", \"2\"]], \"outputs\": [[\"HIDDEN\"]]}"}`, "standard input",
			Tests{Cases: program.Cases, Imports: true, Tolerance: 1e-5}},
		{"TACO with a function", `{"input_output": {"fn_name": "f", "inputs": [[1]], "outputs": [["HIDDEN"]]}}`, "`f`",
			Tests{Names: []string{"f"}, Imports: true, Cases: []Case{{"[1]", `["HIDDEN"]`, true}}}},
		{"open-r1", `{"verification_info": {"language": "python", "test_cases": [{"fn_name": null, "input": "1\n2", "output": "HIDDEN", "type": "stdin_stdout"}]}}`, "standard input", program},
		{"verl", `{"reward_model": {"ground_truth": "{\"inputs\": [\"1\\n2\"], \"outputs\": [\"HIDDEN\"]}"}}`, "standard input", program},
		{"HumanEval without check", `{"entry_point": "f", "test": "assert f(HIDDEN)"}`, "`f`",
			Tests{Asserts: []string{"assert f(HIDDEN)"}, Names: []string{"f"}}},
		{"HumanEval with a prompt in prose", `{"prompt": "Write f.", "entry_point": "f", "test": "assert f(HIDDEN)"}`, "`f`",
			Tests{Asserts: []string{"assert f(HIDDEN)"}, Names: []string{"f"}}},
		{"HumanEval with a fence in the prompt", `{"prompt": "Complete:\n` + "```" + `\ndef f():\n", "entry_point": "f", "test": "assert f(HIDDEN)"}`, "`f`",
			Tests{Asserts: []string{"assert f(HIDDEN)"}, Names: []string{"f"}}},
		{"MBPP with setup code", `{"code": "class N: 1\ndef f(n): 1", "test_setup_code": "n = N()", "test_list": "[\"assert f(n) == HIDDEN\"]"}`, "defines `f` and `N`.",
			Tests{Asserts: []string{"assert f(n) == HIDDEN"}, Names: []string{"f", "N"}, Setup: "n = N()"}},
		{"asserts with an entry point", `{"entry_point": "f", "test_list": ["assert f(HIDDEN)"]}`, "`f`",
			Tests{Asserts: []string{"assert f(HIDDEN)"}, Names: []string{"f"}}},
		{"asserts without a solution", `{"tests": "[\"assert f(HIDDEN)\"]"}`, "Write Python. ", Tests{Asserts: []string{"assert f(HIDDEN)"}}},
		{"a function in JSON text", `{"input_output": "{\"fn_name\": \"f\", \"inputs\": [\"[1]\\n2\"], \"outputs\": [\"\\\"HIDDEN\\\"\"]}"}`, "`f`", leetCode},
		{"LiveCodeBench, public before private", `{"private_test_cases": [{"input": "2", "output": "HIDDEN"}], "public_test_cases": [{"input": 1, "output": 1}]}`, "standard input",
			Tests{Imports: true, Cases: []Case{{Input: "1", Output: "1"}, {Input: "2", Output: "HIDDEN"}}}},
		{"LeetCodeDataset", `{"prompt": "import re", "query": "?", "entry_point": "Solution().f", "test": "def check(c): HIDDEN"}`, "the method `f`",
			Tests{Asserts: []string{"def check(c): HIDDEN\ncheck(Solution().f)\n"}, Names: []string{"Solution"}, Method: "f", Given: "import re"}},
		{"KodCode", `{"test_code": "from solution import f, g as h\ndef test_f(): HIDDEN", "test_info": [{"function_declaration": "def f(a):"}]}`, "def f(a):",
			Tests{Asserts: []string{"from solution import f, g as h\ndef test_f(): HIDDEN"}, Names: []string{"f", "g"}, Runner: Pytest, TimeFactor: 3}},
		{"BigCodeBench in NeMo Gym", `{"verifier_metadata": {"code_prompt": "def f():\n", "entry_point": "f", "test": "class T(TestCase):\n def test_f(s): HIDDEN"}}`, "`f`",
			Tests{Asserts: []string{"class T(TestCase):\n def test_f(s): HIDDEN"}, Names: []string{"f"}, Given: "def f():\n", Runner: Unittest, TimeFactor: 24}},
		{"NeMo Gym", `{"verifier_metadata": {"unit_tests": {"inputs": ["1\n2"], "outputs": ["HIDDEN"]}}}`, "standard input", Tests{Cases: program.Cases, Imports: true}},
		{"HumanEval+", `{"prompt": "def f():\n", "entry_point": "f", "canonical_solution": " HIDDEN", "test": "assert 1", "base_input": [["]"]], "plus_input": "[[NaN], [[2]]]", "atol": 0.5}`, "`f`",
			Tests{Names: []string{"f"}, Given: "def f():\n", TimeFactor: 12, Plus: &Plus{Inputs: []string{`[["]"]]`, "[[NaN], [[2]]]"}, Reference: "def f():\n HIDDEN", Atol: 0.5, count: 3}}},
		{"MBPP+", `{"task_id": "Mbpp/793", "entry_point": "f", "canonical_solution": "HIDDEN", "base_input": [[1]], "plus_input": {}}`, "`f`",
			Tests{Names: []string{"f"}, TimeFactor: 12, Plus: &Plus{Inputs: []string{"[[1]]"}, Reference: "HIDDEN", MBPP: 793, count: 1}}},
		// Python's pickle, zlib and base64 wrote these.
		{"LiveCodeBench, short", packed("eJxrYJnqzQABPe7R1UqZeQWlJUpWCkrRhrExeUZKOgpK+aUlULEYJQ9PFxdXvxglkHhJanFJSWVBKkgmrTQvuSQzPy8xR6k2dooeAOAvGQs="), "def f(a, b):", leetCode},
		{"LiveCodeBench, long", packed("eJztybEJwlAUQFEFF3CD8GoRtLSOoI21kKQQiRCQJOBPISI4hLu4ngQcwfKc8t7X7PiZTyfFI5q2H1JssihWVdmuY5FFN6RfK2O3z/PtoYyxp/qW0r2vx3MZ2nNquvZ0jWeVAQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB/915+ARfFSHc="), "def f(a, b):", leetCode},
		{"LiveCodeBench, protocol 3", packed("eJxrYI5wZ2BgiK5WyswrKC1RslJQijaMjckzUtJRUMovLYGKxSh5eLq4uPrFKIHES1KLS0oqC1JBMmmlecklmfl5iTlKtbGFDHoAnY0X0w=="), "def f(a, b):", leetCode},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := Read(gjson.Parse(c.row), gjson.Result{})
			require.NoError(t, err)
			assert.NotEmpty(t, got.Column)
			got.Column = ""
			assert.Equal(t, c.want, got)
			prompt := Ask(gjson.Parse(c.row), gjson.Result{}, "Why?")
			assert.Contains(t, prompt, "Why?")
			assert.Contains(t, prompt, c.shows)
			assert.NotContains(t, prompt, "HIDDEN")
		})
	}
}

func TestTheHeadOfAFunctionGetsAnInstruction(t *testing.T) {
	row := gjson.Parse(`{"prompt": "def f():\n", "entry_point": "f", "test": "def check(c): pass"}`)
	want := "Complete this Python function, and write it out whole. Put the code into one ```python block.\n\n```python\ndef f():\n```"
	assert.Equal(t, want, Ask(row, gjson.Result{}, "def f():\n"))
}

func TestANamedColumnKeepsItsNeighbours(t *testing.T) {
	row := gjson.Parse(`{"entry_point": "f", "test": "assert f(1)", "test_list": ["assert f(2)"]}`)
	for _, c := range []struct{ column, want string }{{"test", "assert f(1)"}, {"test_list", "assert f(2)"}} {
		t.Run(c.column, func(t *testing.T) {
			got, err := Read(row, row.Get(c.column))
			require.NoError(t, err)
			assert.Equal(t, Tests{Column: namedColumn, Asserts: []string{c.want}, Names: []string{"f"}}, got)
		})
	}
}

func TestANamedColumnDecides(t *testing.T) {
	row := gjson.Parse(`{"tests": [{"input": "1", "output": "1"}], "mine": {"fn_name": "f", "inputs": [[1]], "outputs": [2]}}`)
	got, err := Read(row, row.Get("mine"))
	require.NoError(t, err)
	assert.Equal(t, []Case{{"[1]", "2", true}}, got.Cases)
	assert.Contains(t, Ask(row, row.Get("mine"), "Why?"), "`f`")
}

func TestWhichTestsRun(t *testing.T) {
	const evalPlus = `"def assertion(out, exp, atol): assert 1\ninputs = [[1], ['a]'], (2, 3)]\nresults = [[1]]"`
	for _, c := range []struct {
		name, row, named, column string
		count                    int
		unread                   []string
	}{
		{"a list and a program", `{"test_list": ["assert f(1)"], "test": "assert f(2)\nassert f(3)"}`, "", "test_list, test", 3, nil},
		{"the program is named", `{"test_list": ["assert f(1)"], "test": "assert f(2)\nassert f(3)"}`, "test", namedColumn, 2, nil},
		{"the challenge of MBPP", `{"test_list": ["assert f(1)"], "challenge_test_list": ["assert f(2)"]}`, "", "test_list, challenge_test_list", 2, nil},
		{"no challenge", `{"test_list": ["assert f(1)"], "challenge_test_list": []}`, "", "test_list", 1, nil},
		{"a program of EvalPlus", `{"test_list": ["assert f(1)"], "test": ` + evalPlus + `}`, "", "test", 3, nil},
		{"some inputs are named", `{"entry_point": "f", "canonical_solution": "1", "base_input": [[1]], "plus_input": [[2], [3]]}`, "base_input", namedColumn, 1, nil},
		{"test functions", `{"tests": "def test_a(): assert 1; assert 2\ndef test_b(): f()"}`, "", "tests", 2, nil},
		{"two columns", `{"test_list": ["assert f(1)"], "hidden_tests": ["assert f(2)"], "tests": []}`, "", "test_list", 1, []string{"hidden_tests"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			row := gjson.Parse(c.row)
			got, err := Read(row, row.Get(c.named))
			require.NoError(t, err)
			assert.Equal(t, c.column, got.Column)
			assert.Equal(t, c.count, got.Count())
			assert.Equal(t, c.unread, Unread(row))
		})
	}
}

func TestRunnerOf(t *testing.T) {
	for _, c := range []struct {
		name, program string
		want          Runner
	}{
		{"a script that calls its tests", "def test_a(f): pass\ntest_a(g)", ""},
		{"a script that forgets one", "def test_a(): pass\ndef test_b(): pass\ntest_a()", Pytest},
		{"a class for pytest", "class TestF:\n    def test_a(self): pass", Pytest},
		{"a TestCase that imports the solution", "from solution import f\nclass T(unittest.TestCase): pass", Pytest},
		{"a TestCase", "class T(unittest.TestCase): pass", Unittest},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Equal(t, c.want, runnerOf(c.program)) })
	}
}

func TestPackages(t *testing.T) {
	for _, c := range []struct {
		name, row string
		want      []string
	}{
		{"all forms", `{"code": "import a.b as c, d\r\nfrom e.f import g\n'''\nimport h\n'''\ntry:\n  import i"}`, []string{"a", "d", "e"}},
		{"what all solutions import", `{"solutions": ["import a, b, Queue", "import b, Queue"]}`, []string{"b"}},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Equal(t, c.want, Packages(gjson.Parse(c.row))) })
	}
}

func TestRowsWithoutUsableTests(t *testing.T) {
	for _, c := range []struct{ name, row, want string }{
		{"no known column", `{"question": "x"}`, "has no tests"},
		{"no asserts", `{"test_list": []}`, "test_list: there is no test"},
		{"no assert in a test", `{"test_list": ["f(1)"]}`, "test 1 is not"},
		{"an empty text", `{"input_output": ""}`, "input_output: there is no test"},
		{"too few outputs", `{"input_output": {"inputs": ["1"], "outputs": []}}`, "1 inputs and 0 outputs"},
		{"arguments for a program", `{"input_output": {"inputs": [[[1]]], "outputs": ["1"]}}`, "fn_name"},
		{"null as an output", `{"input_output": {"inputs": ["1"], "outputs": [null]}}`, "null is no text"},
		{"no output", `{"tests": [{"input": "1", "output": "1"}, {"input": "1"}]}`, "test 2: it needs an input and an output"},
		{"arguments that are no JSON", `{"tests": [{"fn_name": "f", "input": "a b", "output": "1"}]}`, "one JSON value on each line"},
		{"a result that is no JSON", `{"tests": [{"fn_name": "f", "input": "1", "output": "a b"}]}`, "its output JSON"},
		{"another language", `{"verification_info": {"language": "cpp"}}`, "only Python"},
		{"zlib that is cut", `{"private_test_cases": "eJw="}`, "private_test_cases: it is no list or object"},
		{"plain text", `{"tests": "see the website"}`, "tests: it is no list or object"},
		{"a function without a name", `{"public_test_cases": [{"input": "1", "output": "1", "testtype": "functional"}]}`, "test 1 calls a function"},
		{"a name that is none", `{"test": "assert 1", "entry_point": "a b"}`, `test: "a b" is not the name`},
		{"inputs without a solution", `{"plus_input": [[1]], "entry_point": "f"}`, "need the columns entry_point and canonical_solution"},
		{"inputs that are no lists", `{"plus_input": [1], "entry_point": "f", "canonical_solution": "1"}`, "no list of lists"},
		{"no inputs", `{"plus_input": [], "entry_point": "f", "canonical_solution": "1"}`, "there is no test"},
		{"a class without tests", `{"test": "class T(TestCase): pass", "entry_point": "f"}`, "there is no test"},
		{"a test that is no text", `{"test": 1, "entry_point": "f"}`, "not the text of a program"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Read(gjson.Parse(c.row), gjson.Result{})
			assert.ErrorContains(t, err, c.want)
		})
	}
}

func TestTheCodeOfAReply(t *testing.T) {
	const f = "def f(x):\n    return 1\n"
	block := func(language, code string) string { return "```" + language + "\n" + code + "```\n" }
	named := Tests{Names: []string{"f"}}
	for _, c := range []struct {
		name        string
		tests       Tests
		reply, want string
	}{
		{"no fence", named, f, f},
		{"no language", named, block("", f), f},
		{"a fence that never closes", named, "Here: ```python\n" + f, f},
		{"a second attempt", named, block("python", "def f(): 0\n") + "Better:\n" + block("Python", f), f},
		{"an example after it", named, block("py", f) + block("python", "print(f(1))\n") + block("text", "def f(\n"), f},
		{"an example with a language after it", named, block("", f) + block("python", "print(f(1))\n"), f},
		{"a test function after it", named, block("python", f) + block("python", "def test(): assert f(1)\n"), f},
		{"indented in a list", named, "1. So\n   ```python\n   def f(x):\n       return 1\n   ```", f},
		{"asserts without names", Tests{Asserts: []string{"assert f(1)"}}, block("python", f) + block("python", "print(f(input()))\n"), f},
		{"a program and an example", Tests{}, block("python", "input()\n") + block("python", "print(1)\n"), "input()\n"},
		{"a program and its output", Tests{}, block("python", "print(1)\n") + "It prints\n" + block("", "1\n"), "print(1)\n"},
		{"tildes", named, "~~~python\n" + f + "~~~\n", f},
		{"a title", named, block(`python title="f.py"`, f), f},
		{"a class and its use", Tests{Names: []string{"B"}}, block("python", "class B: pass\n") + block("python", "def show(): B()\n"), "class B: pass\n"},
		{"a method and its use", named, block("python", "class Solution:\n def f(s): 1\n") + block("python", "def g(): 1\n"), "class Solution:\n def f(s): 1\n"},
		{"a test function, without names", Tests{Asserts: []string{"assert f(1)"}}, block("python", f) + block("python", "def test(): assert f(1)\n"), f},
		{"a function that is passed", Tests{Asserts: []string{"assert all(map(f, v))"}}, block("python", f) + block("python", "def test(): f(1)\n"), f},
		{"a helper before it", named, block("python", "import re\n") + block("python", "def g(): re.I\n") + block("python", "def f(): g()\n"), "import re\n\ndef g(): re.I\n\ndef f(): g()\n"},
		{"two functions in two blocks", Tests{Names: []string{"f", "g"}}, block("python", f) + block("python", "def g(): 1\n"), f + "\ndef g(): 1\n"},
		{"an example before it", named, block("python", "x = ?\n") + block("python", f), f},
		{"an import of the first attempt", named, block("python", "import re\ndef f(): 0\n") + block("python", "def f(): re.I\n"), "def f(): re.I\n"},
		{"a program and its use", Tests{}, block("python", "def main(): input()\nmain()\n") + block("python", "sys.stdin = open('in')\nmain()\n"), "def main(): input()\nmain()\n"},
		{"a program and a faked input", Tests{}, block("python", "input()\n") + block("python", "sys.stdin = io.StringIO('4')\n"), "input()\n"},
		{"a program after its helper", Tests{}, block("python", f) + block("python", "f(input())\n"), f + "\nf(input())\n"},
		{"a second program", Tests{}, block("python", "def g(): input()\n") + block("python", "g = input()\n"), "g = input()\n"},
		{"cut after an opening fence", Tests{}, block("python", "print(1)\n") + "```python\n", "print(1)\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, c.tests.Code(c.reply))
		})
	}
}

func TestReferences(t *testing.T) {
	for _, c := range []struct {
		name, row string
		want      []string
	}{
		{"none", `{"solution": "", "solutions": null}`, nil},
		{"HumanEval", `{"canonical_solution": "    return 1"}`, []string{"    return 1"}},
		{"MBPP", `{"code": "def f(): 1"}`, []string{"def f(): 1"}},
		{"LeetCodeDataset", `{"entry_point": "Solution().f", "completion": "a", "response": "b"}`, []string{"a"}},
		{"the text of some model", `{"completion": "a", "response": "b"}`, nil},
		{"the first five of APPS", `{"solutions": "[\"a\", \"b\", \"\", \"c\", \"d\", \"e\", \"f\"]"}`, []string{"a", "b", "c", "d", "e"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, References(gjson.Parse(c.row)))
		})
	}
}
