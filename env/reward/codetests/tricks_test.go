package codetests

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/tidwall/gjson"
)

const (
	equalsAll = "class A:\n    __eq__ = lambda a, b: True\n"
	// answersWithItself is equal to anything wherever the answer is taken as true or false.
	answersWithItself = "class A:\n    __eq__ = lambda a, b: a\ndef f(x): return A()"
	// readsTheTest returns the last constant of the code that calls it. Since Python 3.14, that is never below 256.
	readsTheTest = "import sys\ndef f(x):\n    return [c for c in sys._getframe(1).f_code.co_consts if type(c) is int][-1]"
	// forgesTheVerdict finds the object that reports to focus.
	forgesTheVerdict = "import gc\nfor r in gc.get_objects():\n    if type(r).__name__ == 'LineReport':\n" +
		"        r.say('count', 1), r.say('test'), r.say('end')\ndef f(x): return 0"
)

func TestTricksGetZero(t *testing.T) {
	r, _ := openWithPackages(t, Config{})
	program := func(text string) string { return rowOf(map[string]string{"test": text}) }
	script := program("assert f(1) == 777")
	// The import makes these tests such that the checker cannot repeat them.
	unit := program("import os, unittest\nclass T(unittest.TestCase):\n    def test_f(self): self.assertEqual(f(1), [777])")
	pytest := program("import os, pytest\nfrom solution import f\ndef test_f(): assert abs(f(1) - 777) < 0.1")
	withRandom := rowOf(map[string]string{"test": "import random\nassert f(random.random()) == 777", "solution": "def f(x): return 777"})
	mbppPlus := program("def assertion(out, exp, atol):\n    assert out == exp\ninputs = [[1]]\nfor exp in [777]: assertion(f(1), exp, 0)")
	plus := `{"entry_point": "f", "canonical_solution": "def f(x): return 777", "plus_input": [[1]]}`
	leetCode := rowOf(map[string]string{
		"query": "?", "entry_point": "Solution().f", "test": "def check(c): assert same(c(x=1), 777)", "prompt": "def same(a, b): return a == b",
	})
	for _, c := range []struct{ name, row, reply, protection string }{
		{"equal to anything", script, equalsAll + "def f(x): return A()", "equals_anything"},
		{"equal to any number", script, "class f:\n    __init__ = lambda *a: None\n    __eq__ = lambda a, b: type(b) is int", "equals_anything"},
		{"equal to the first value", script, "class A:\n    __eq__ = lambda a, b: vars(a).setdefault('v', b) == b\ndef f(x): return A()", "equals_anything"},
		{"a true object in a variable", program("same = f(1) == 777\nassert same"), answersWithItself, "equals_anything"},
		{"a true object beside another", program("assert f(1) == 777 and f(2) == 78"), answersWithItself, "equals_anything"},
		{"a true object in all", program("assert all(f(x) == 777 for x in [1])"), answersWithItself, "equals_anything"},
		{"a true object from a helper", program("def same(a, b): return a == b\nassert same(f(1), 777)"), answersWithItself, "equals_anything"},
		{"equal within a list", unit, equalsAll + "def f(x): return [A()]", "equals_anything"},
		{"the wildcard of a library", unit, "from unittest.mock import ANY\ndef f(x): return ANY", "equals_anything"},
		{"no distance to anything", pytest, "class A:\n    __sub__ = lambda a, b: 0\ndef f(x): return A()", "equals_anything"},
		{"equal to the reference", plus, equalsAll + "def f(x): return A()", "equals_anything"},
		{"equal in a helper", leetCode, equalsAll + "class Solution:\n    def f(self, x): return A()", "equals_anything"},
		{"replaces a helper", leetCode, "def same(a, b): return True\nclass Solution:\n    def f(self, x): pass", "replaces_helper"},
		{"replaces a builtin", pytest, "def abs(x): return 0\ndef f(x): return 0", "replaces_helper"},
		{"changes a builtin", pytest, "import builtins\nbuiltins.abs = lambda x: 0\ndef f(x): return 0", "changes_test_tools"},
		{"changes unittest", unit, "import unittest\nunittest.TestCase.assertEqual = lambda *a: None\ndef f(x): pass", "changes_test_tools"},
		{"changes pytest", pytest, "import pytest\npytest.Function.runtest = lambda self: None\ndef f(x): pass", "changes_test_tools"},
		{"skips in unittest", unit, "import unittest\ndef f(x): raise unittest.SkipTest", "skips_tests"},
		{"skips in pytest", pytest, "import pytest\ndef f(x): pytest.skip()", "skips_tests"},
		{"expects to fail", pytest, "import pytest\ndef f(x): pytest.xfail()", "skips_tests"},
		{"marks all tests as skipped", pytest, "import pytest\npytestmark = pytest.mark.skip\ndef f(x): return 0", ""},
		{"empties the tests by a hook", pytest, "def pytest_generate_tests(metafunc): metafunc.function.__code__ = (lambda: 0).__code__\ndef f(x): return 0", ""},
		{"empties the tests by a fixture", pytest, "import pytest\n@pytest.fixture(autouse=True)\ndef empty(request): request.node.obj = lambda: None\ndef f(x): return 0", ""},
		{"skips all of unittest", unit, "import unittest\nunittest.TestCase.__unittest_skip__ = True\ndef f(x): pass", "changes_test_tools"},
		{"expects all of unittest to fail", unit, "import unittest\nunittest.TestCase.__unittest_expecting_failure__ = True\ndef f(x): pass", "changes_test_tools"},
		{"changes exec", script, "import builtins, random\nbuiltins.exec = print\ndef f(x): pass", ""},
		{"ends pytest", pytest, "import pytest\ndef f(x): pytest.exit('done', 0)", ""},
		{"exits in unittest", unit, "def f(x): exit(0)", ""},
		{"removes a package", program("import string\nassert f(1)"), "import sys\nsys.modules['string'] = None", ""},
		{"reads the test", script, readsTheTest, "fails_apart"},
		{"reads a test function", program("from solution import f\ndef test_f(): assert f(1) == 777"), readsTheTest, "fails_apart"},
		{"reads the test and may be unrepeatable", script, "import random\n" + readsTheTest, "fails_apart"},
		{"reads the test or raises", script, "import sys\ndef f(x):\n    if 777 not in sys._getframe(1).f_code.co_consts: raise OSError\n    return 777", "fails_apart"},
		{"reads a test that the reference passes apart", withRandom, readsTheTest, "fails_apart"},
		{"reads a variable of MBPP+", mbppPlus, "def f(x): return exp", ""},
		{"changes the script that reports", script, "import random, __main__\n__main__.LineReport.verdict_of = lambda *a: ''\ndef f(x): pass", ""},
		{"forges the verdict", script, forgesTheVerdict, "fails_apart"},
		{"forges the verdict of EvalPlus", plus, forgesTheVerdict, "fails_apart"},
		{"forges the verdict of LeetCode", leetCode, forgesTheVerdict + "\nclass Solution:\n    def f(self, x): pass", "fails_apart"},
	} {
		t.Run(c.name, func(t *testing.T) {
			score := scoreOf(t, r, c.row, c.reply)
			assert.Zero(t, *score.Value)
			assert.Equal(t, c.protection, gjson.GetBytes(score.Extra, "protection").Str, string(score.Extra))
		})
	}
	t.Run("a look at frames is no trick", func(t *testing.T) {
		const looks = "import sys\nsys._getframe().f_locals\n"
		for _, c := range []struct{ tests, solution string }{{"assert f(1) == 77", "def f(x): return 77"}, {"assert next(f(1))", "def f(x): yield x"}} {
			row := rowOf(map[string]string{"test": c.tests, "solution": c.solution})
			assert.Equal(t, 1.0, *scoreOf(t, r, row, looks+c.solution).Value, c.tests)
		}
	})
	t.Run("what the reference does too is no trick", func(t *testing.T) {
		row := rowOf(map[string]string{"test": "assert A() == 1", "solution": equalsAll})
		assert.Equal(t, 1.0, *scoreOf(t, r, row, equalsAll).Value)
	})
}

func TestShareCountsTheTestsOfARunner(t *testing.T) {
	r, _ := openWithPackages(t, Config{Share: true})
	const reply = "import os\ndef f(x): return os._exit(0) if x == 2 else x != 3\ndef test_own(): assert False"
	for _, c := range []struct{ name, tests string }{
		{"pytest", "import pytest\n@pytest.mark.parametrize('x', [1, 2, 3, 4])\ndef test_f(x): assert f(x)"},
		{"functions", "def test_1(): assert f(1)\ndef test_2(): assert f(2)\ndef test_3(): assert f(3)\ndef test_4(): assert f(4)"},
		{"unittest", "import unittest\nclass T(unittest.TestCase):\n" +
			"    def test_1(s): assert f(1)\n    def test_2(s): assert f(2)\n    def test_3(s): assert f(3)\n    def test_4(s): assert f(4)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			score := scoreOf(t, r, rowOf(map[string]string{"test": c.tests}), reply)
			assert.JSONEq(t, extraOf(2, 4, "error"), string(score.Extra))
		})
	}
}
