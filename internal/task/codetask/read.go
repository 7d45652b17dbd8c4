package codetask

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// Tests decide about the code of a reply. They have Asserts, Cases or Plus.
type Tests struct {
	// Column says where in the row they are.
	Column string
	// Asserts are Python programs that pass if they raise nothing. Setup runs before the first.
	Asserts []string
	Setup   string
	// Runner is set if Asserts only define their tests. They are then one program.
	Runner Runner
	// OwnVariables says that the reply does not see the global variables of the tests.
	OwnVariables bool
	Plus         *Plus
	// Cases are calls of the first of Names, or without Names runs of a program.
	Cases []Case
	// Names are the functions and classes that the reply must define.
	Names []string
	// Method is what the tests call of the class Solution, if the entry point says so.
	Method string
	// Given is the code of the prompt. The reply continues it, and the tests may call its other functions.
	Given string
	// Imports says that the reply can use the usual modules without importing them, as on LeetCode.
	Imports bool
	// TimeFactor multiplies the time limit of the job. 0 means 1.
	TimeFactor int
	// Tolerance is the relative tolerance of printed numbers. 0 means the usual one.
	Tolerance float64
}

// Len returns the number of tests. A program counts as one, until its Runner has found its tests.
func (t Tests) Len() int {
	if t.Plus != nil {
		return t.Plus.count
	}
	return len(t.Asserts) + len(t.Cases)
}

// IsProgram reports whether the reply is run as a program that reads standard input, and not called.
func (t Tests) IsProgram() bool { return t.Asserts == nil && t.Names == nil }

// testsColumns are the columns that hold all tests of a row in one value.
var testsColumns = []string{
	"input_output", "verification_info", "reward_model.ground_truth", "reward_spec.ground_truth", "tests", "test_cases",
	"verifier_metadata.unit_tests", "ground_truth",
}

// namedColumn stands for the column that the user has named.
const namedColumn = "tasks.columns.truth"

// Read returns the tests of a row. named is the value of a column that the user has named, or empty.
func Read(row, named gjson.Result) (Tests, error) {
	row = withTests(row)
	column := namedColumn
	read := func() (Tests, error) { return readValue(row, named) }
	if !named.Exists() {
		column, read = choose(row)
	}
	if column == "" {
		return Tests{}, fmt.Errorf("the row has no tests: it needs test, test_code, test_list, plus_input, private_test_cases, %s, or a column named in %s", strings.Join(testsColumns, ", "), namedColumn)
	}
	t, err := read()
	if err == nil {
		err = t.validate()
	}
	if err != nil {
		return t, fmt.Errorf("%s: %w", column, err)
	}
	t.Column = column
	return t, nil
}

// OfTask returns the tests of a task.
func OfTask(t rollout.Task) (Tests, error) {
	// The truth holds the tests only if the user has named its column, or if the task has no row. Otherwise it
	// comes from a column such as "answer", which says nothing about tests.
	column := t.Original.TruthColumn
	if column == "" && t.Row != nil {
		return Read(gjson.ParseBytes(t.Row), gjson.Result{})
	}
	named := gjson.ParseBytes(t.OriginalTruth())
	// Other tests of the row must not stand in for the ones that the user has asked for.
	if column != "" && named.Type == gjson.Null {
		return Tests{}, fmt.Errorf("the row has no %s, which %s names", column, namedColumn)
	}
	tests, err := Read(gjson.ParseBytes(t.Row), named)
	tests.Column = cmp.Or(column, tests.Column)
	return tests, err
}

// withTests returns the object that has the tests and their neighbours, such as entry_point. NeMo Gym has one within the row.
func withTests(row gjson.Result) gjson.Result {
	if inner := parseText(row.Get("verifier_metadata")); has(inner, "test") {
		return inner
	}
	return row
}

// choose finds the first form of tests that the row has. column says where they are, and is empty for none.
func choose(row gjson.Result) (column string, read func() (Tests, error)) {
	if has(row, "plus_input") || has(row, "base_input") {
		// Such a row also has the few tests of the original set. EvalPlus does not run them: base_input has their inputs.
		return strings.Join(plusColumns, ", "), func() (Tests, error) { return readPlus(row, row.Get("base_input"), row.Get("plus_input")) }
	}
	program := programColumn(row)
	lists := slices.DeleteFunc([]string{"test_list", "challenge_test_list"}, func(list string) bool { return !has(row, list) })
	if len(lists) == 2 && !parseText(row.Get(lists[1])).Get("0").Exists() {
		lists = lists[:1]
	}
	switch {
	// The program of MBPP+ has the inputs of test_list too, and accepts more results, such as a set in any order.
	case program != "" && (len(lists) == 0 || strings.Contains(row.Get(program).Str, evalPlusSign)):
		return program, func() (Tests, error) { return readProgram(row, row.Get(program)) }
	case program != "":
		return strings.Join(append(lists, program), ", "), func() (Tests, error) { return readListsAndProgram(row, lists, program) }
	case len(lists) > 0:
		return strings.Join(lists, ", "), func() (Tests, error) { return readAsserts(row, entriesOf(row, lists)) }
	case has(row, "public_test_cases") || has(row, "private_test_cases"):
		return "public_test_cases, private_test_cases", func() (Tests, error) { return readLiveCodeBench(row) }
	}
	column, value := testsColumn(row)
	return column, func() (Tests, error) { return readValue(row, value) }
}

// programColumn returns the column that has a program with tests, or "".
func programColumn(row gjson.Result) string {
	for _, column := range []string{"test", "test_code"} {
		if has(row, column) && (has(row, "entry_point") || isProgramText(row.Get(column))) {
			return column
		}
	}
	return ""
}

// Unread returns the columns that seem to have tests too, and that [Read] leaves out unless one is named.
func Unread(row gjson.Result) (columns []string) {
	row = withTests(row)
	chosen, _ := choose(row)
	read := strings.Split(chosen, ", ")
	// EvalPlus and LeetCodeDataset have the same tests in several forms.
	if chosen == "" || has(row, "plus_input") || strings.Contains(row.Get("test").Str, evalPlusSign) || solutionMethod.MatchString(row.Get("entry_point").Str) {
		return nil
	}
	for _, column := range []string{
		"test", "test_code", "test_list", "tests", "test_cases", "unit_tests", "input_output", "verification_info",
		"public_test_cases", "private_test_cases", "public_tests", "private_tests", "hidden_tests", "generated_tests",
	} {
		if len(row.Get(column).String()) > len("[]") && !slices.Contains(read, column) && row.Get(column).Raw != row.Get(read[0]).Raw {
			columns = append(columns, column)
		}
	}
	return columns
}

// readValue reads tests in any form that one column can have.
func readValue(row, v gjson.Result) (Tests, error) {
	is := func(column string) bool { return v.Exists() && v.Raw == row.Get(column).Raw }
	switch {
	case slices.ContainsFunc(plusColumns, is):
		return readPlus(row, v)
	case isProgramText(v):
		return readProgram(row, v)
	case is("public_test_cases") || is("private_test_cases"):
		t, err := readColumn(row, v)
		t.Imports = true
		return t, err
	}
	t, err := readColumn(row, v)
	// The checkers of APPS and of NeMo Gym put imports before each solution.
	if t.Cases != nil && (is("input_output") || is("verifier_metadata.unit_tests")) {
		t.Imports = true
	}
	if t.IsProgram() && is("input_output") {
		t.Tolerance = appsTolerance
	}
	return t, err
}

func (t Tests) validate() error {
	// Every reply would pass all tests of a row that has none.
	if t.Len() == 0 || t.Count() == 0 {
		return errors.New("there is no test")
	}
	// No reply can define a function with a name such as "two sum", so all would get 0.
	for _, name := range t.Names {
		if !identifier.MatchString(name) {
			return fmt.Errorf("%.40q is not the name of a function", name)
		}
	}
	return nil
}

func has(row gjson.Result, column string) bool { return row.Get(column).String() != "" }

func isAssertList(v gjson.Result) bool { return v.IsArray() && v.Get("0").Type == gjson.String }

// testsColumn returns the first of testsColumns that the row has, with its value.
func testsColumn(row gjson.Result) (string, gjson.Result) {
	for _, column := range testsColumns {
		if v := row.Get(column); v.Type != gjson.Null {
			return column, v
		}
	}
	return "", gjson.Result{}
}

// parseText returns the list or object that a text holds, or else the value itself.
func parseText(v gjson.Result) gjson.Result {
	if v.Type == gjson.String && gjson.Valid(v.Str) {
		return gjson.Parse(v.Str)
	}
	return v
}

func entriesOf(row gjson.Result, columns []string) (entries []gjson.Result) {
	for _, column := range columns {
		entries = append(entries, parseText(row.Get(column)).Array()...)
	}
	return entries
}

func readAsserts(row gjson.Result, list []gjson.Result) (t Tests, err error) {
	for i, test := range list {
		// A text such as "f(1) == 2" raises nothing for a wrong result, so it would pass.
		if !strings.Contains(test.Str, "assert") {
			return t, fmt.Errorf("test %d is not a text with an assert", i+1)
		}
		// So would a test function that nothing calls. pytest finds it, if all entries are one program.
		if runnerOf(test.Str) != "" {
			t.Runner = Pytest
		}
		t.Asserts = append(t.Asserts, strings.TrimSpace(test.Str))
	}
	t.Setup = setupOf(row)
	t.Names = namesOfSolution(row, strings.Join(t.Asserts, "\n")+"\n"+t.Setup)
	return t, nil
}

func readListsAndProgram(row gjson.Result, lists []string, program string) (Tests, error) {
	first, err := readAsserts(row, entriesOf(row, lists))
	if err != nil {
		return first, err
	}
	t, err := readProgram(row, row.Get(program))
	t.Runner = cmp.Or(t.Runner, first.Runner)
	t.Asserts = append(first.Asserts, t.Asserts...)
	t.Names = distinct(append(t.Names, first.Names...))
	return t, err
}

func setupOf(row gjson.Result) (setup string) {
	for _, line := range parseText(row.Get("test_imports")).Array() {
		setup += line.Str + "\n"
	}
	return setup + row.Get("test_setup_code").Str
}
