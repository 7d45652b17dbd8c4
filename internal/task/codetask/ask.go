package codetask

import (
	"strings"

	"github.com/tidwall/gjson"
)

// Questions are the columns with the question, in the order in which they are tried after the usual ones.
var Questions = []string{"question_content", "problem_statement", "text", "description", "instruct_prompt", "complete_prompt"}

// QuestionColumn returns the column with the question if the usual one has something else, and otherwise "".
// The prompt of LeetCodeDataset has only imports.
func QuestionColumn(row gjson.Result) string {
	if !solutionMethod.MatchString(row.Get("entry_point").Str) {
		return ""
	}
	for _, column := range []string{"query", "problem_description"} {
		if has(row, column) {
			return column
		}
	}
	return ""
}

// fenceInstruction ends the instruction of each prompt. [Tests.Code] looks for such a block.
const fenceInstruction = " Put the code into one ```python block."

// Ask returns the prompt for the question of a row. It adds what the reply must look like to pass the tests.
// named is as for [Read], which also reports what is wrong with a row.
func Ask(row, named gjson.Result, question string) string {
	row = withTests(row)
	intro := strings.TrimSpace(question) + "\n\n"
	starter := strings.TrimSpace(row.Get("starter_code").Str)
	tests := testsForPrompt(row, named)
	if name := row.Get("entry_point").Str; name != "" && (programColumn(row) != "" || isProgramText(tests) || has(row, "plus_input")) {
		return askForEntryPoint(row, name, question)
	}
	if isAssertList(tests) {
		t, _ := readAsserts(row, tests.Array())
		// A question of MBPP does not name the function, so the first assert is shown. If it is the only one,
		// it stays hidden: a reply could pass all tests by returning the value in it.
		if t.Len() > 1 {
			return intro + "Write Python that passes tests such as this one." + fenceInstruction + "\n\n" + fenced(t.Asserts[0])
		}
		return intro + askForNames(t.Names)
	}
	// Starter code says more than a name: it has the class Solution and the order of the arguments.
	if starter != "" {
		return intro + askToBeginWith(starter)
	}
	if isProgramText(tests) {
		return intro + askForNames(namesOfSolution(row, tests.Str)) + declarationsOf(row)
	}
	if name := functionName(row, tests); name != "" {
		return intro + askForNames([]string{name})
	}
	return intro + "Write a Python program that reads standard input and writes standard output." + fenceInstruction
}

func askForEntryPoint(row gjson.Result, name, question string) string {
	// A prompt of HumanEval is only the head of a function, which tells a chat model nothing to do.
	if givenCode(row, name) == question {
		return "Complete this Python function, and write it out whole." + fenceInstruction + "\n\n" + fenced(strings.TrimSpace(question))
	}
	intro := strings.TrimSpace(question) + "\n\n"
	method := solutionMethod.FindStringSubmatch(name)
	if method == nil {
		return intro + askForNames([]string{name})
	}
	// The tests pass arguments by the names in the starter code.
	starter := strings.TrimSpace(row.Get("starter_code").Str)
	if starter != "" && !strings.Contains(question, starter) {
		return intro + askToBeginWith(starter)
	}
	return intro + "Write Python that defines the class `Solution` with the method `" + method[1] + "`." + fenceInstruction
}

// declarationsOf returns the heads of the functions of a row of KodCode, whose question often does not give the parameters.
func declarationsOf(row gjson.Result) string {
	var heads []string
	for _, head := range parseText(row.Get("test_info")).Get("#.function_declaration").Array() {
		heads = append(heads, head.Str)
	}
	heads = distinct(heads)
	if heads == nil {
		return ""
	}
	return "\n\n" + fenced(strings.Join(heads, "\n"))
}

// testsForPrompt returns the value that has the tests of a row. It is not unpacked, which can take long.
func testsForPrompt(row, named gjson.Result) gjson.Result {
	// The question of MBPP+ needs an assert of test_list even if the tests come from the column test.
	if has(row, "test_list") && (!named.Exists() || isProgramText(named)) {
		return parseText(row.Get("test_list"))
	}
	if named.Exists() {
		return parseText(named)
	}
	if column := programColumn(row); column != "" {
		return row.Get(column)
	}
	_, tests := testsColumn(row)
	return parseText(tests)
}

func askToBeginWith(starter string) string {
	return "Write Python that begins as follows." + fenceInstruction + "\n\n" + fenced(starter)
}

func askForNames(names []string) string {
	if names == nil {
		return "Write Python." + fenceInstruction
	}
	return "Write Python that defines `" + strings.Join(names, "` and `") + "`." + fenceInstruction
}

func fenced(code string) string { return "```python\n" + code + "\n```" }
