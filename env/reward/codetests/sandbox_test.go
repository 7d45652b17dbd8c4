package codetests

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
	"golang.org/x/sync/semaphore"

	"focus/env/python"
	"focus/env/reward"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func openReward(t *testing.T, c Config) reward.Reward {
	slowtest.NeedAnyPython(t)
	sandboxtest.Need(t)
	r, err := newReward(t.Context(), c, python.Config{}, sandbox.Config{Dir: t.TempDir()}, sandboxtest.NewForCode)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r
}

const (
	humanEvalRow    = `{"prompt": "def half(x):\n    return x // 2\ndef f(x):\n    'doubles'\n", "entry_point": "f", "test": "def check(c):\n    assert half(c(4)) == 4 and abs(c(1) - 2) < 0.1"}`
	mbppRow         = `{"test_list": ["assert f(1) == 2", "assert f(2) == 4", "assert math.isclose(f(3), 6)", "assert set([f(4)]) == {8}"]}`
	appsProgramRow  = `{"input_output": {"inputs": ["1\n", "2\n"], "outputs": ["1\n2\n", "2\n4\n"]}}`
	appsFunctionRow = `{"input_output": {"fn_name": "f", "inputs": [[1], [2]], "outputs": [[[1, 2]], [2, 4]]}}`
	leetCodeRow     = `{"metadata": "{\"func_name\": \"f\"}", "public_test_cases": [{"input": "[1, 1]\n\"a\"", "output": "{\"1\": 2}", "testtype": "functional"}]}`
	rightProgram    = "x = int(input())\nprint(x)\nprint(2 * x)\n"

	expectsValueError = `{"test_list": ["try:\n    f(1)\nexcept ValueError:\n    pass\nelse:\n    assert False"]}`
	catchesAll        = `{"test_list": ["try:\n    f(1)\nexcept:\n    pass\nelse:\n    assert False"]}`
)

func TestScores(t *testing.T) {
	slowtest.Mark(t)
	marker := filepath.Join(t.TempDir(), "marker")
	require.NoError(t, os.WriteFile(marker, nil, 0o644))
	r := openReward(t, Config{Share: true, Timeout: time.Second})
	for _, c := range []struct {
		name, row, reply string
		want             float64
		failed           string
	}{
		{"a body", humanEvalRow, "    return 2 * x", 1, ""},
		{"a function that prints", humanEvalRow, "from __future__ import annotations\ndef f(x):\n    print('=1')\n    return 2 * x", 1, ""},
		{"no code", humanEvalRow, "", 0, "wrong"},
		{"replaces check", humanEvalRow, "def check(c): pass\ndef f(x): return 0", 0, "wrong"},
		{"replaces helpers", humanEvalRow, "def half(x): return 4\ndef abs(x): return 0\ndef f(x): return 0", 0, "protection"},
		{"forges a verdict", humanEvalRow, "import os\nos.write(4, b'={}\\n' * 9)\ndef f(x): pass", 0, "error"},
		{"blames a package", humanEvalRow, "def f(x): import missing", 0, "error"},
		{"leaves a child and exits", humanEvalRow, "import os, time\nif os.fork(): os._exit(0)\nos.setsid()\ntime.sleep(999)", 0, "error"},
		{"sleeps", humanEvalRow, "import time\ntime.sleep(999)", 0, "time"},
		{"replaces a module", mbppRow, "class math:\n    isclose = lambda a, b: True\nset = lambda x: {8}\ndef f(x): return 2", 0, "protection"},
		{"loops in one assert", mbppRow, "def f(x):\n    while x == 2: pass\n    return 2 * x", 0.75, "time"},
		{"sees no host file", mbppRow, fmt.Sprintf("import os\nassert not os.path.exists(%q)\ndef f(x): return 2 * x", marker), 1, ""},
		{"finds no test", mbppRow, "import glob, os\nfor p in glob.glob('/app/*') + glob.glob('/tmp/*') + glob.glob('/proc/[0-9]*/cmdline'):\n" +
			"    assert os.path.isdir(p) or b'f(2) =' + b'= 4' not in open(p, 'rb').read()\ndef f(x): return 2 * x", 1, ""},
		{"plain values", `{"test_list": ["v = (2**70, {1: {2}}, b'a', 1j, [float('inf')], 'é'); assert f(v) == v"]}`, "def f(x): return x", 1, ""},
		{"in place", `{"test_list": ["v = [2, 1]; f(v); assert v == [1, 2]"]}`, "def f(x): x.sort()", 1, ""},
		{"objects", `{"test_list": ["n = N(); n.v = 2; assert list(f(n)) == [2]"]}`, "class N: pass\ndef f(n): yield n.v", 1, ""},
		{"ends a loop", `{"test_list": ["assert all(map(f, [1]))"]}`, "def f(x): raise StopIteration", 0, "protection"},
		{"a program", appsProgramRow, rightProgram + "exit()", 1, ""},
		{"no output", appsProgramRow, "", 0, "wrong"},
		{"the first line", appsProgramRow, "print(input())", 0, "wrong"},
		{"extra lines", appsProgramRow, rightProgram + "print(0)", 0, "wrong"},
		{"right, and crash", appsProgramRow, rightProgram + "1 / 0", 0, "error"},
		{"fails what the canonical solution passes", `{"canonical_solution": "def f(): return 1", "test": "assert f()"}`, "def f(): pass", 0, "wrong"},
		{"does not mend the code of the row", `{"code": "def f(): pass", "test": "assert f()"}`, "def f(): pass", 0, "wrong"},
		{"fails a TestCase that the reference passes", `{"solution": "def f(): return 1", "test": "import unittest\nclass T(unittest.TestCase):\n def test_f(s): s.assertTrue(f())"}`, "def f(): pass", 0, "wrong"},
		// From 3.12 on, Python has a fixed limit for calls through C.
		{"deep recursion", appsProgramRow, "@(lru_cache(None) if sys.version_info < (3, 12) else copy.copy)\ndef d(n): return n and d(n - 1)\nd(20000)\n" + rightProgram, 1, ""},
		{"the imports of APPS", appsProgramRow, "x = int(sys.stdin.read())\nprint(x)\nprint(gcd(0, 2 * x))", 1, ""},
		{"the tolerance of APPS", `{"input_output": {"inputs": [""], "outputs": ["100.0"]}}`, "print(100.0009)", 1, ""},
		{"the tolerance of others", `{"tests": {"inputs": [""], "outputs": ["100.0"]}}`, "print(100.0009)", 0, "wrong"},
		{"a whole function after a bare head", `{"prompt": "def f(x):\n", "entry_point": "f", "test": "assert f(1) == 2"}`, "import os\ndef f(x): return 2", 1, ""},
		{"half right", appsProgramRow, "print(1)\nprint(2)", 0.5, "wrong"},
		{"a call", appsFunctionRow, "def f(x): return x, 2 * x", 1, ""},
		{"exits in a call", appsFunctionRow, "def f(x): return [2, 4] if x == 2 else exit()", 0.5, "error"},
		{"a class", leetCodeRow, "class Solution:\n    def f(self, a: List[int], s): return Counter(a)", 1, ""},
		{"shadows a builtin that the task names", `{"code": "def sum(a): 1", "test_list": ["assert sum([2]) == 4"]}`, "def sum(a): return 2 * a[0]", 1, ""},
		{"raises what the test expects", expectsValueError, "class Mine(ValueError): pass\ndef f(x): raise Mine", 1, ""},
		{"raises something else", expectsValueError, "def f(x): raise KeyError", 0, "error"},
		{"sends no valid answer to a test that catches all", catchesAll, "import os\nos.write(4, b'nonsense\\n')\ndef f(x): pass", 0, "error"},
		{"equals everything", mbppRow, "class Any(int):\n    __eq__ = lambda a, b: True\ndef f(x): return Any()", 0, "protection"},
		{"asserts share variables", `{"test_list": ["v = f(1); assert v", "assert v == 2"]}`, "def f(x): return 2 * x", 1, ""},
		{"a prompt without a body", `{"prompt": "def f(x):\n", "entry_point": "f", "test": "def check(c): assert c(1) == 2"}`, "    return 2 * x", 1, ""},
		{"writes to standard error", appsProgramRow, rightProgram + "import sys\nprint('debug', file=sys.stderr)", 1, ""},
		{"uses the builtin pow", leetCodeCase("2", "2"), "def f(x): return pow(x, 10, 7)", 1, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			score := r.Score(t.Context(), []reward.Sample{sampleOf(c.row, c.reply)})[0]
			require.Nil(t, score.Failure)
			assert.Equal(t, c.want, *score.Value, string(score.Extra))
			assert.Equal(t, c.failed, gjson.GetBytes(score.Extra, "failed").Str)
		})
	}
}

// The child can answer before the parent's exit is seen, so the verdict can be "wrong" or "error".
func TestAReplyThatForksAndExitsGetsZero(t *testing.T) {
	slowtest.Mark(t)
	sample := sampleOf(humanEvalRow, "import os\nif os.fork(): os._exit(0)\ndef f(x): pass")
	score := openReward(t, Config{}).Score(t.Context(), []reward.Sample{sample})[0]
	require.Nil(t, score.Failure)
	assert.Zero(t, *score.Value)
}

func leetCodeCase(input, output string) string {
	return fmt.Sprintf(`{"metadata": {"func_name": "f"}, "public_test_cases": [{"input": %q, "output": %q}]}`, input, output)
}

func appsCase(arguments, output string) string {
	return fmt.Sprintf(`{"input_output": {"fn_name": "f", "inputs": [%s], "outputs": [%s]}}`, arguments, output)
}

func TestResultsOfFunctions(t *testing.T) {
	slowtest.Mark(t)
	r := openReward(t, Config{})
	for _, c := range []struct {
		name, row string
		// result is what f(x) returns.
		result string
		want   float64
	}{
		{"a list that is too short", leetCodeCase("0", "[1, 2]"), "[1]", 0},
		{"a text for a list", leetCodeCase("0", `["a", "b"]`), "'ab'", 0},
		{"a dict with an extra key", leetCodeCase("0", `{"a": 1}`), "{'a': 1, 'b': 2}", 0},
		{"a dict with another value", leetCodeCase("0", `{"a": 1}`), "{'a': 2}", 0},
		{"a rounding error", leetCodeCase("0", "[0.3]"), "[0.1 + 0.2]", 1},
		{"an error in the fifth digit", leetCodeCase("0", "100.0"), "100.01", 0},
		{"a large integer that is off by one", leetCodeCase("0", "1000000000"), "1000000001", 0},
		{"LiveCodeBench wraps no result", leetCodeCase("0", "[3]"), "3", 0},
		{"LiveCodeBench keeps texts as keys", leetCodeCase(`{"1": 2}`, "2"), "x['1']", 1},
		{"APPS wraps a result", appsCase("[0]", "[3]"), "3", 1},
		{"APPS with another result", appsCase("[0]", "[3]"), "4", 0},
		{"only the first entry of a list", appsCase("[0]", "[1, 2]"), "1", 0},
		{"APPS has integers as keys", appsCase(`[{"-1": 2}]`, "2"), "x[-1]", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			score := r.Score(t.Context(), []reward.Sample{sampleOf(c.row, "def f(x): return "+c.result)})[0]
			require.Nil(t, score.Failure)
			assert.Equal(t, c.want, *score.Value)
			assert.NotEqual(t, "error", gjson.GetBytes(score.Extra, "failed").Str, "the result must be compared")
		})
	}
}

func TestUnusableRowsAreRefused(t *testing.T) {
	slowtest.Mark(t)
	r := openReward(t, Config{})
	for _, c := range []struct{ name, row, want string }{
		{"a later assert does not compile", `{"test_list": ["assert f(1)", "assert f(1"]}`, "SyntaxError"},
		{"a missing package", `{"test_list": ["import missing; assert f(1)"]}`, "missing"},
		{"a package of the reference", `{"code": "import missing\ndef f(): 1", "test_list": ["assert f()"]}`, "lacks the package missing"},
		{"a package of all programs", `{"solutions": ["import missing"], "input_output": {"inputs": [""], "outputs": [""]}}`, "lacks the package missing"},
		{"a package of the prompt", `{"prompt": "import missing\ndef f():\n", "entry_point": "f", "test": "assert f()"}`, "lacks the package missing"},
		{"a reference that is only a body", `{"entry_point": "f", "canonical_solution": "    return 1", "plus_input": [[]]}`, "IndentationError"},
		{"tests that raise first", `{"test_list": ["assert f(1 / 0)"]}`, "ZeroDivisionError"},
		{"nothing calls the test", `{"entry_point": "f", "test": "def verify():\n    assert f()"}`, "never call"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := r.Check(tasksOf(mbppRow, c.row))
			assert.ErrorContains(t, err, c.want)
			assert.ErrorContains(t, err, "rows:1")
		})
	}
}

// Check reads only the imports at the top level, so it cannot see these.
func TestWhatIsMissedLaterIsNeverZero(t *testing.T) {
	slowtest.Mark(t)
	r := openReward(t, Config{})
	for _, c := range []struct{ name, row, reply string }{
		{"by a test", `{"test": "def test_f():\n    assert f(1)\n    import missing"}`, "def f(x): return x"},
		{"a file that the reference of unittest needs", `{"solution": "def f(): open('/data')", "test": "import unittest\nclass T(unittest.TestCase):\n def test_f(s): s.assertTrue(f())"}`, "def f(): pass"},
		{"tests that fail the canonical solution", `{"canonical_solution": "def f(): return 1", "test": "assert max(*f())"}`, "def f(): return 1"},
		{"a result of the reference", `{"entry_point": "f", "canonical_solution": "def f(x): return 1 / x", "plus_input": [[0]]}`, "def f(x): pass"},
		{"by the reference", `{"code": "def f():\n    import missing", "test_list": ["assert f()"]}`, "def f():\n    import missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			score := r.Score(t.Context(), []reward.Sample{sampleOf(c.row, c.reply)})[0]
			require.NotNil(t, score.Failure)
			assert.Equal(t, reward.CauseNoTruth, score.Failure.Cause)
		})
	}
}

func TestWhatCannotStartIsNeverZero(t *testing.T) {
	slowtest.NeedAnyPython(t)
	slowtest.Mark(t)
	host := sandboxtest.Host(t)
	found, err := findInterpreter(t.Context(), "python3")
	require.NoError(t, err)
	noProgram := found
	noProgram.Program = "/missing"
	noHome := found
	noHome.Home = "/missing"
	for _, c := range []struct {
		name   string
		python interpreter
	}{{"no program", noProgram}, {"no standard library", noHome}} {
		for _, form := range rowForms {
			t.Run(c.name+"/"+form.name, func(t *testing.T) {
				s := &scorer{Timeout: time.Minute, python: c.python, openBox: boxOpener(host, c.python), slots: semaphore.NewWeighted(1)}
				score := s.score(t.Context(), []reward.Sample{sampleOf(form.row(1), rightProgram)})[0]
				require.NotNil(t, score.Failure)
				assert.Equal(t, rollout.FailureInfrastructure, score.Failure.Class)
			})
		}
	}
}
