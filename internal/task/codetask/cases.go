package codetask

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/tidwall/gjson"
)

// Case is the input and the right output of a program. For a function, they are JSON: the list of its
// arguments, and its result.
type Case struct {
	Input, Output string
	// Wrapped says that a list with one entry may stand for that entry, as in APPS.
	Wrapped bool
}

// readColumn reads the value of a column that has all tests of a row.
func readColumn(row, v gjson.Result) (t Tests, err error) {
	v, err = unpack(v)
	if err != nil {
		return t, err
	}
	// Some data sets mix languages. A task that asks for C++ would give 0 to each reply that obeys.
	if language := v.Get("language").Str; language != "" && !strings.HasPrefix(strings.ToLower(language), "py") {
		return t, fmt.Errorf("the language is %.20q, and only Python is run", language)
	}
	if isAssertList(v) {
		return readAsserts(row, v.Array())
	}
	if name := functionName(row, v); name != "" {
		t.Names = []string{name}
		// APPS and LiveCodeBench put imports before a solution, so `def f(a: List[int])` needs none.
		t.Imports = true
	}
	if list := v.Get("test_cases"); list.IsArray() {
		v = list
	}
	if v.IsArray() {
		err = t.addCases(v)
		return t, err
	}
	inputs := v.Get("inputs").Array()
	outputs := v.Get("outputs").Array()
	if len(inputs) != len(outputs) {
		return t, fmt.Errorf("there are %d inputs and %d outputs", len(inputs), len(outputs))
	}
	for i := range inputs {
		if err := t.addCase(inputs[i], outputs[i]); err != nil {
			return t, err
		}
	}
	return t, nil
}

// functionName returns the name of the function that cases call, if they call one.
func functionName(row, tests gjson.Result) string {
	return cmp.Or(
		tests.Get("fn_name").Str,
		tests.Get("test_cases.0.fn_name").Str,
		tests.Get("0.fn_name").Str,
		tests.Get("0.metadata.func_name").Str,
		parseText(row.Get("metadata")).Get("func_name").Str,
	)
}

func readLiveCodeBench(row gjson.Result) (Tests, error) {
	t := Tests{Imports: true}
	if name := functionName(row, gjson.Result{}); name != "" {
		t.Names = []string{name}
	}
	// Both kinds count, the public ones first, as in get_evaluation_sample of LiveCodeBench.
	for _, column := range []string{"public_test_cases", "private_test_cases"} {
		if !has(row, column) {
			continue
		}
		list, err := unpack(row.Get(column))
		if err != nil {
			return t, err
		}
		if err := t.addCases(list); err != nil {
			return t, err
		}
	}
	return t, nil
}

func (t *Tests) addCases(list gjson.Result) error {
	for _, c := range list.Array() {
		// Without a name, the reply would be run as a program. A right function prints nothing, and would get 0.
		kind := c.Get("testtype").Str + c.Get("type").Str
		if strings.HasPrefix(kind, "function") && t.Names == nil {
			return fmt.Errorf("test %d calls a function, but neither fn_name nor metadata.func_name names it", t.Len()+1)
		}
		if err := t.addCase(c.Get("input"), c.Get("output")); err != nil {
			return err
		}
	}
	return nil
}

func (t *Tests) addCase(input, output gjson.Result) error {
	c, err := t.readCase(input, output)
	if err != nil {
		return fmt.Errorf("test %d: %w", t.Len()+1, err)
	}
	t.Cases = append(t.Cases, c)
	return nil
}

func (t *Tests) readCase(input, output gjson.Result) (Case, error) {
	if !input.Exists() || !output.Exists() {
		return Case{}, errors.New("it needs an input and an output")
	}
	if t.IsProgram() {
		inputText, inputErr := joinLines(input)
		outputText, outputErr := joinLines(output)
		return Case{Input: inputText, Output: outputText}, cmp.Or(inputErr, outputErr)
	}
	// APPS has the arguments as a list, such as [[1], 2].
	if input.IsArray() {
		return Case{Input: input.Raw, Output: output.Raw, Wrapped: true}, nil
	}
	// LiveCodeBench has a text with one argument on each line, such as "[1]\n2"; see its grade_call_based.
	arguments := strings.ReplaceAll(strings.TrimSpace(input.String()), "\n", ",")
	c := Case{Input: "[" + arguments + "]", Output: output.String()}
	if !gjson.Valid(c.Input) || !gjson.Valid(c.Output) {
		return Case{}, errors.New("the input of a function must be a list, or a text with one JSON value on each line, and its output JSON")
	}
	return c, nil
}

// joinLines returns the input or output of a program. Some rows of APPS have a list of lines, which its run_test joins too.
func joinLines(v gjson.Result) (string, error) {
	if v.Type == gjson.Null {
		return "", errors.New("null is no text")
	}
	var lines []string
	for _, line := range v.Array() {
		if line.Type != gjson.String && line.Type != gjson.Number {
			return "", fmt.Errorf("%.40s is no text; the tests of a function need fn_name", line.Raw)
		}
		lines = append(lines, line.String())
	}
	return strings.Join(lines, "\n"), nil
}
