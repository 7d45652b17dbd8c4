package codetask

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func inFence(code string) string { return "```python\n" + code + "\n```\n" }

func TestWrappedCode(t *testing.T) {
	const f = "def f(x):\n    return 'a' # it's \"\"\"\nf(1)"
	for _, form := range []string{
		"<answer>```python\nCODE\n```</answer>",
		"<answer>```\nCODE\n``` </answer>\nDone.",
		"<answer>```python\nCODE```</answer>",
		"<answer>```python\nCODE\n</answer>",
		"~~~python\nCODE\n~~~</answer>",
		"[BEGIN]```\nCODE\n```[DONE]",
		"```python\nCODE\n``` So `f` is short.",
		"```python\nCODE\n```Done.",
		"```text\n'''\n```\n```python\nCODE\n```</answer>",
		"I use <answer>``` as asked.\n```python\nCODE\n```",
		"```text\nWrite ``` and so on\n```ls```\n```\n```python\nCODE\n```",
		"```python:solution.py\nCODE\n```",
		"Here: ```py:solution.py\nCODE\n```",
		"```python\nCODE\n```\n<answer>def f(x): 0</answer>",
		"<answer>```python\ndef f(x): 0\n```</answer>\n<answer>```python\nCODE\n```</answer>",
		"Here's <code>f</code>:\n<code>\nCODE\n</code>\nCall <code>f(1)</code>.",
		"<answer> CODE </answer>",
		"<answer>So:\n<code>CODE</code> Done.</answer>",
		"<code>def f(x): 0</code> No:\n<solution>\nCODE",
		"### Answer: <answer>\nCODE\n</answer>",
		"# Final answer <answer>CODE",
		"## Step 3: <code>\nCODE\n</code>",
		"<code>def f(x): 0 # one</code> No: <code>CODE</code>",
		"[BEGIN]\nCODE\n[DONE]",
		"CODE\n[DONE]\nNext task\n[BEGIN]\ndef g(): 0\n[END]",
		"[PYTHON]\nCODE\n[/PYTHON]",
	} {
		got := Tests{Names: []string{"f"}}.Code(strings.Replace(form, "CODE", f, 1))
		assert.Equal(t, f, strings.TrimLeft(strings.TrimRight(got, " \n"), "\n"), form)
	}
	assert.Equal(t, "    return 1", Tests{}.Code("<code>    return 1</code><code>"))
}

func TestProseAroundTagsIsNoPython(t *testing.T) {
	for _, c := range []struct{ before, code, after string }{
		{"Here's it: <answer>", "def f(): return 'a'", "</answer> That's all."},
		{"For the tests' cases: <answer>", "print('a')", ""},
		{"<answer>", "def f(): return 1 # one", "</answer>\nDone."},
		{"<answer><code>", "x = 1 # one", "</code>\nDone.</answer>"},
		{"<code>", "x = 1 # drops </code> and </answer>\ny = 2", "</code>"},
		{"<code>", "x = 1 # as <code>a</code>\ny = 2", ""},
		{"<answer>", "x = 1 # drops </code>\ny = 2", ""},
		{"", "import re\n# drops <code>\n# Example: <code>a</code>\nx = f's <code>'", ""},
	} {
		assert.Equal(t, c.code, Tests{}.Code(c.before+c.code+c.after))
	}
}

func TestAQuotedFunctionKeepsItsImports(t *testing.T) {
	named := Tests{Names: []string{"f"}}
	first := inFence("import re\ndef f(): # first\n    return re.I\nf()")
	const commented = "# So:\ndef f():\n    return re.I # a flag"
	assert.Equal(t, "import re\n"+commented+"\n", named.Code(first+inFence(commented)))
	const changed = "def f():\n    return re.M"
	assert.Equal(t, changed+"\n", named.Code(first+inFence(changed)), "a second attempt needs its own")
}

func TestTagsAndFencesWithinCodeStay(t *testing.T) {
	for _, code := range []string{
		`x = "<code>" + y + '</code>' # <answer>`,
		"x = '''\n<code>\n[DONE]\n'''",
		" x = [BEGIN] + [END]",
		"x = '\\'```</answer>'",
		"x = 1 # a # ```</answer>",
	} {
		assert.Equal(t, code, Tests{}.Code(code))
		assert.Equal(t, code+"\n", Tests{}.Code(inFence(code)))
	}
	const template = "x = \"\"\"\"\n```{language}\n```</answer>\n\"\"\""
	assert.Equal(t, template, Tests{}.Code("```python\n"+template+"```</answer>"))
}

func TestAQuotationIsNoSecondAttempt(t *testing.T) {
	const (
		base    = "def f(n):\n    if n < 2:\n        return n"
		last    = "\n    return f(n - 1) + f(n - 2)"
		fib     = base + last
		method  = "class Solution:\n  def f(s, n):\n    n += 1"
		program = "n = int(input())\nprint(n)"
		main    = "def main():\n    print(input())"
	)
	named := Tests{Names: []string{"f"}}
	for _, c := range []struct {
		name         string
		tests        Tests
		first, later string
		quotes       bool
	}{
		{"the head", named, fib, "def f(n):", true},
		{"the head without a colon", named, fib, "def f(n)", true},
		{"the head with types", named, fib, "import typing\ndef f(n: int) -> int: ...", true},
		{"the head with a docstring", named, fib, "def f(n):\n    '''a\n    b'''\n    pass # here", true},
		{"up to a colon", named, base, "def f(n):\n    if n < 2:", true},
		{"the base case", named, fib, base + " # base", true},
		{"the start of a method", named, method + "\n    return 2 * n", method, true},
		{"an ellipsis", named, fib, "def f(n):\n    ..." + last, true},
		{"an ellipsis in a comment", named, fib, "def f(n):\n    # ... as above" + last, true},
		{"a comment that is an ellipsis", named, fib, "def f(n):\n    # ..." + last, true},
		{"a comment between ellipses", named, fib, "def f(n):\n    # ... base case ..." + last, true},
		{"the function without its import", named, "import re\ndef f(): re.I", "def f(): re.I", true},
		{"the line that reads", Tests{}, program, "n = int(input())", true},
		{"main without its call", Tests{}, main + "\nmain()", main, true},

		{"another body", named, fib, "def f(n): return g(n)", false},
		{"another body that does not compile", named, fib, "def f(n):\n    while n:", false},
		{"another string", named, "def f():\n    return 'a'", "def f():\n    ...\n    return 'b'", false},
		{"an import", named, fib, "from math import floor as f\nclass f:\n    pass", false},
		{"a line is deleted", named, base + "\n    n += 1" + last, fib, false},
		{"a comment that goes on a sentence", named, base + "\n    n += 1" + last, base + "\n    # ...then sum the rest" + last, false},
		{"an ellipsis that both have", named, "...\n" + fib + "\nf()", "...\n" + fib, false},
		{"a line is indented", named, base + "\n    " + last[1:], fib, false},
		{"the last return is deleted", named, base + "\n    else:\n        return -1", base, false},
		{"the last statement is deleted", named, base + "\n    raise ValueError", base, false},
		{"the examples are deleted", named, "x = 1\n" + fib + "\ndef test():\n    return f(1)", fib, false},
		{"a print is deleted", Tests{}, program + "\nprint('done')", program, false},
		{"another program that prints nothing", Tests{}, program, "m = input()", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			want := c.later
			if c.quotes {
				want = c.first
			}
			assert.Equal(t, want+"\n", c.tests.Code(inFence(c.first)+"So:\n"+inFence(c.later)))
		})
	}
	const other = "def f(n): 0"
	assert.Equal(t, other+"\n", named.Code(inFence(fib)+inFence(other)+inFence(base)), "a quotation brings no attempt back")
	assert.Equal(t, fib+"\n", named.Code(inFence(fib)+inFence(other)+inFence(fib)), "a whole copy does")
	assert.Equal(t, base, named.Code(inFence(fib)+"```python\n"+base), "a second attempt was cut")
	assert.Equal(t, "def f(): pass\n", named.Code(inFence("f()")+inFence("def f(): pass")+inFence("")), "there is nothing to quote")
}
