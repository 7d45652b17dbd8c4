package codetests

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/testkit/slowtest"
)

func TestTheReportShowsTheFirstFailure(t *testing.T) {
	slowtest.Mark(t)
	r := openReward(t, Config{Share: true, Timeout: 5 * time.Second})
	const unittestRow = `{"test": "import unittest\nclass T(unittest.TestCase):\n def test_f(s):\n  s.assertEqual(f(), 1)"}`
	for _, c := range []struct{ name, row, reply, want string }{
		{"none for a success", mbppRow, "def f(x): return 2 * x", "^$"},
		{"an assert of a list", mbppRow, "def f(x): return 2", `^1 of 4 tests passed. First failure: wrong result.\n\ntests, line 1, in <module>\n    assert f\(2\) == 4\nAssertionError$`},
		{"an exception in a body", humanEvalRow, "    return x / 0", `in check\n    assert half\(c\(4\)\).*\nreply, line \d, in f\n    return x / 0\nZeroDivisionError: division by zero$`},
		{"unittest", unittestRow, "def f(): return 2", `s.assertEqual\(f\(\), 1\)\nAssertionError: 2 != 1$`},
		{"an exception whose text never ends", mbppRow, "class E(Exception):\n def __str__(s):\n  while 1: pass\ndef f(x): raise E(E())", `raised an exception(?s:.*)\nE$`},
		{"an exception whose arguments never come", mbppRow, "class E(Exception):\n @property\n def args(s):\n  while 1: pass\ndef f(x): raise E(7)", `raised an exception(?s:.*)\nE: 7$`},
		{"a program", appsProgramRow, "print(1); print(2)", `Input of test 2:\n2\n\nExpected:\n2\n4\n\nGot:\n1\n2$`},
		{"a program that raises", appsProgramRow, "input()\n[][0]", `reply, line 2, in <module>\n    \[\]\[0\]\nIndexError: list index out of range$`},
		{"a right output before an exception", appsProgramRow, "n = int(input())\nprint(n)\nprint(2 * n)\n[][0]", `^0 of 2 tests passed. First failure: the code raised`},
		{"a long output", appsProgramRow, "print('a' * 10**5)", `Got:\na{1000}…$`},
		{"a function", appsFunctionRow, "def f(x): return [x, 'b']", `Got:\n\[1, 'b'\]$`},
		{"a function that does not compile", appsFunctionRow, "def f(x) return", `def f\(x\) return\nSyntaxError: `},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Regexp(t, c.want, scoreOf(t, r, c.row, c.reply).Report) })
	}
}
