package codetask

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/lazyregexp"
)

// Runner names the library that finds and runs the tests of a program.
type Runner string

// A program without a Runner is one test, which passes if it raises nothing.
const (
	Unittest Runner = "unittest"
	Pytest   Runner = "pytest"
)

var (
	testFunction = lazyregexp.New(`(?m)^(?:async )?def (test\w*)`)
	testMethod   = lazyregexp.New(`(?m)^[ \t]*(?:async )?def test`)
	testClass    = lazyregexp.New(`(?m)^class Test`)
	testCase     = lazyregexp.New(`(?m)^class \w+\(.*TestCase\b`)
	usesPytest   = lazyregexp.New(`(?m)^(?:import|from) (?:pytest|solution)\b`)
	fromSolution = lazyregexp.New(`(?m)^from solution import (\([^)]*|.*)`)
	assertion    = lazyregexp.New(`\bassert`)
	// solutionMethod is an entry point of LeetCodeDataset.
	solutionMethod = lazyregexp.New(`^Solution\(\)\.(\w+)$`)
)

// evalPlusSign is in each program that EvalPlus has made from its inputs, for the files named OriginFmt.
const evalPlusSign = "def assertion(out, exp, atol):"

// isProgramText reports whether a value is Python with tests, and no list of cases in some packing.
func isProgramText(v gjson.Result) bool {
	if v.Type != gjson.String || gjson.Valid(v.Str) {
		return false
	}
	return assertion.MatchString(v.Str) || strings.Contains(v.Str, "def check(") || testMethod.MatchString(v.Str)
}

// readProgram reads tests that are the text of a program.
func readProgram(row, program gjson.Result) (Tests, error) {
	if program.Type != gjson.String {
		return Tests{}, errors.New("it is not the text of a program")
	}
	text := program.Str
	t := Tests{Runner: runnerOf(text), Setup: setupOf(row)}
	entryPoint := row.Get("entry_point").Str
	switch method := solutionMethod.FindStringSubmatch(entryPoint); {
	case method != nil:
		t.Names = []string{"Solution"}
		t.Method = method[1]
		// The prompt of LeetCodeDataset has imports, and the classes of lists and trees. Its checker runs it first.
		if QuestionColumn(row) != "" {
			t.Given = row.Get("prompt").Str
		}
	case entryPoint != "":
		t.Names = []string{entryPoint}
		t.Given = givenCode(row, entryPoint)
	default:
		t.Names = namesOfSolution(row, text)
	}
	// The column only defines check. HumanEval's checker appends this call, without which every reply would pass.
	if t.Runner != Unittest && entryPoint != "" && strings.Contains("\n"+text, "\ndef check(") {
		t.Runner = ""
		text += "\ncheck(" + entryPoint + ")\n"
	}
	t.Asserts = []string{text}
	switch {
	case strings.Contains(text, evalPlusSign):
		t.TimeFactor = evalPlusTime
		// In MBPP+ the right result is a global variable, so `return exp` would pass. EvalPlus's checker shares none.
		t.OwnVariables = true
	case t.Runner == Unittest:
		t.TimeFactor = bigCodeBenchTime
	case t.Runner == Pytest:
		t.TimeFactor = kodCodeTime
	}
	return t, nil
}

func runnerOf(program string) Runner {
	// A program that calls all its test functions itself needs no runner, and they may have parameters.
	hasUncalled := slices.ContainsFunc(testFunction.FindAllStringSubmatch(program, -1), func(m []string) bool {
		return strings.Count(program, m[1]+"(") == 1
	})
	switch {
	case hasUncalled:
		return Pytest
	case testCase.MatchString(program) && !usesPytest.MatchString(program):
		return Unittest
	case testCase.MatchString(program) || testClass.MatchString(program) && testMethod.MatchString(program):
		return Pytest
	}
	return ""
}

// givenCode returns the code of the prompt, if that begins the function with this name.
func givenCode(row gjson.Result, name string) string {
	prompt := cmp.Or(row.Get("complete_prompt").Str, row.Get("code_prompt").Str, row.Get("prompt").Str)
	// The prompt runs before the reply, so it must be code. Prose that shows the function in a fence would be
	// a SyntaxError for every reply.
	hasFence := strings.Contains("\n"+prompt, "\n```")
	if hasFence || !slices.Contains(definedNames(prompt), name) {
		return ""
	}
	return prompt
}

// namesOfSolution returns what tests import from the reply, and what they call of the row's solution.
func namesOfSolution(row gjson.Result, tests string) (names []string) {
	for _, m := range fromSolution.FindAllStringSubmatch(tests, -1) {
		for entry := range strings.SplitSeq(withoutTexts(m[1]), ",") {
			names = append(names, word.FindString(entry)) // in `f as g`, the reply defines f
		}
	}
	// Only the solution tells that a name such as sum is the reply's, and not Python's.
	defined := []string{row.Get("entry_point").Str}
	if solutions := References(row); solutions != nil {
		defined = append(defined, definedNames(solutions[0])...)
	}
	ofTests := definedNames(tests)
	for _, name := range calledNames(tests) {
		if slices.Contains(defined, name) && !slices.Contains(ofTests, name) {
			names = append(names, name)
		}
	}
	return distinct(names)
}

// distinct returns the first of equal names, and none that is empty.
func distinct(names []string) (out []string) {
	for _, name := range names {
		if name != "" && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// Count returns the number of tests for people: the cases, the inputs, the test functions, or else the asserts.
// Only a run shows how often a loop or a parameter repeats one.
func (t Tests) Count() int {
	if t.Plus != nil || t.Cases != nil {
		return t.Len()
	}
	count := 0
	for _, text := range t.Asserts {
		_, inputs, hasInputs := strings.Cut(text, "inputs = [")
		switch {
		case t.Runner != "":
			count += len(testMethod.FindAllStringIndex(text, -1))
		case hasInputs && strings.Contains(text, evalPlusSign):
			count += countEntries(inputs)
		default:
			count += max(1, len(assertion.FindAllStringIndex(text, -1)))
		}
	}
	return count
}
