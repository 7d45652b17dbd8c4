package codetask

import (
	"slices"

	"github.com/tidwall/gjson"
)

// maxReferences bounds the time that checking a row takes, because each solution is run against all tests.
const maxReferences = 5

// References returns the first solutions of a row, as replies.
func References(row gjson.Result) (replies []string) {
	columns := []string{"canonical_solution", "code", "solution", "gold_standard_solution", "solutions"}
	// In other sets, columns of these names have what some model has written.
	if solutionMethod.MatchString(row.Get("entry_point").Str) {
		columns = append(columns, "completion") // LeetCodeDataset
	}
	if has(row, "chosen_trial") {
		columns = append(columns, "response") // KodCode, before its last step
	}
	for _, column := range columns {
		for _, code := range parseText(row.Get(column)).Array() {
			if code.Str != "" && len(replies) < maxReferences {
				replies = append(replies, code.Str)
			}
		}
	}
	return replies
}

// onlyInPython2 has modules that old solutions of contests import. No package brings them back.
var onlyInPython2 = []string{"Queue", "StringIO", "cStringIO", "cPickle", "future_builtins", "sets", "__builtin__", "__pypy__"}

// Packages returns the packages that all reference solutions of a row import.
func Packages(row gjson.Result) (packages []string) {
	for i, code := range References(row) {
		imported, _ := importsOf(withoutTexts(code))
		if i == 0 {
			packages = imported
		}
		packages = slices.DeleteFunc(packages, func(name string) bool {
			return !slices.Contains(imported, name) || slices.Contains(onlyInPython2, name)
		})
	}
	return packages
}
