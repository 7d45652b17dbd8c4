package codetask

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
)

// Plus has the tests of HumanEval+ and MBPP+ as EvalPlus releases them. The right results are what Reference returns.
type Plus struct {
	// Inputs has a text for each column: a list of lists of arguments, as Python writes JSON.
	Inputs    []string
	Reference string
	// Atol is the absolute tolerance of numbers.
	Atol float64
	// MBPP is the number of a task of MBPP+, and 0 for others. EvalPlus has special rules for some.
	MBPP int

	count int
}

var plusColumns = []string{"base_input", "plus_input"}

// readPlus reads these columns of inputs.
func readPlus(row gjson.Result, columns ...gjson.Result) (Tests, error) {
	name := row.Get("entry_point").Str
	if name == "" || !has(row, "canonical_solution") {
		return Tests{}, errors.New("inputs without outputs need the columns entry_point and canonical_solution")
	}
	p := &Plus{Reference: row.Get("canonical_solution").Str, Atol: row.Get("atol").Float()}
	t := Tests{Names: []string{name}, Given: givenCode(row, name), Plus: p, TimeFactor: evalPlusTime}
	p.Reference = t.Given + p.Reference
	if number, found := strings.CutPrefix(row.Get("task_id").Str, "Mbpp/"); found {
		p.MBPP, _ = strconv.Atoi(number) // without a number, no special rule applies
	}
	for _, column := range columns {
		// Parquet has the lists as texts, because their entries differ in type.
		text := strings.TrimSpace(column.String())
		if text == "" || text == "{}" { // Mbpp/793 has {} for no inputs
			continue
		}
		entries, isList := strings.CutPrefix(text, "[")
		entries = strings.TrimSpace(entries)
		if !isList || !strings.HasSuffix(entries, "]") || entries != "]" && entries[0] != '[' {
			return t, fmt.Errorf("%.40s is no list of lists of arguments", text)
		}
		p.Inputs = append(p.Inputs, text)
		p.count += countEntries(entries)
	}
	return t, nil
}
