package termtask

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/lazyregexp"
)

// The lists FAIL_TO_PASS and PASS_TO_PASS of a row have the names of tests that SWE-bench's parsers made, with all
// their quirks. So the parsers here follow the parsers in swebench/harness/log_parsers/python.py of swebench 5.0.2.

// status is how a test ended, from the best to the worst. The zero value says that SWE-bench finds no result for it.
// That is so for a test that pytest skips, or that passes though it is marked xfail.
type status int

const (
	passed status = iota + 1
	// skipped is a test that unittest has skipped. SWE-bench accepts it in PASS_TO_PASS.
	skipped
	failed
)

// results has the status of each test by its name.
type results map[string]status

func (r results) hasFailure() bool { return slices.Contains(slices.Collect(maps.Values(r)), failed) }

// outcome is what a run of the tests has shown.
type outcome struct {
	// results are the statuses of the tests as SWE-bench would find them.
	results results
	// falsePasses says, for the name of a test, why a pass in results would be untrue.
	falsePasses map[string]string
}

func newOutcome() outcome { return outcome{results: results{}, falsePasses: map[string]string{}} }

// These are the reasons why a test that seems to have passed has not.
const (
	onlyPrinted   = "that result was only printed, and the test has not passed"
	xfailedByCode = "code that the model has changed called pytest.xfail() in it"
)

// reportStatuses maps the words that the pytest plug-in focus_report.py writes to statuses.
var reportStatuses = map[string]status{"passed": passed, "xfailed by the model": passed, "failed": failed}

// readReport reads what focus_report.py wrote. Each line is a list of a status and the ids of one test.
func readReport(text string) outcome {
	got := newOutcome()
	for line := range strings.Lines(text) {
		entry := gjson.Parse(line).Array()
		if len(entry) == 0 {
			continue
		}
		for _, id := range entry[1:] {
			for _, name := range listedNames(id.Str) {
				// A test that passes and then fails in its teardown has failed. In SWE-bench the last line of pytest's
				// summary wins, and that has the failures at its end.
				got.results[name] = max(got.results[name], reportStatuses[entry[0].Str])
				if entry[0].Str == "xfailed by the model" {
					got.falsePasses[name] = xfailedByCode
				}
			}
		}
	}
	return got
}

var (
	methodID      = lazyregexp.New(`^([^\s:]+)\.py::(\w+)::`)
	pathParameter = lazyregexp.New(`^(.*?)\[(/[^/*][^*]*)\]$`)
	mouseButtons  = strings.NewReplacer("MouseButton.LEFT", "1", "MouseButton.RIGHT", "3")
)

// listedNames returns all names under which FAIL_TO_PASS and PASS_TO_PASS can list the pytest test with this id.
func listedNames(id string) (names []string) {
	spellings := []string{
		id,
		// A list that was made from JUnit's XML has a/b/Class.py::test for a/b.py::Class::test.
		methodID.ReplaceAllString(id, "$1/$2.py::"),
		// parse_log_matplotlib writes test[1] for test[MouseButton.LEFT].
		mouseButtons.Replace(id),
	}
	for _, name := range spellings {
		// parse_log_pytest cuts a name at its first blank. So "test[a b]" and "test[a c]" are both "test[a",
		// which passes only if both do.
		short, _, _ := strings.Cut(name, " ")
		names = append(names, name, short)
		// parse_log_pytest_options writes test[/a.txt] for test[/tmp/x/a.txt].
		if m := pathParameter.FindStringSubmatch(short); m != nil {
			names = append(names, m[1]+"[/"+path.Base(m[2])+"]")
		}
	}
	return names
}

// summaryStatuses are the words in the summary of pytest -rA.
var summaryStatuses = map[string]status{"PASSED": passed, "XFAIL": passed, "FAILED": failed, "ERROR": failed}

// readPytest reads the output of pytest -rA, as parse_log_pytest does.
func readPytest(output string) results {
	all := results{}
	for line := range strings.Lines(output) {
		words := strings.Fields(line)
		if len(words) > 1 && summaryStatuses[words[0]] != 0 {
			all[words[1]] = summaryStatuses[words[0]]
		}
	}
	return all
}

// markFalsePasses marks each test that has a traceback in the output, so that a printed pass does not count. Several
// tests can share a name, of which the last result counts, so ids has the test that had each name last.
func (o outcome) markFalsePasses(ids map[string]string, tracebacks map[string]bool) {
	for name := range o.results {
		if tracebacks[cmp.Or(ids[name], name)] {
			o.falsePasses[name] = onlyPrinted
		}
	}
}

var (
	unittestResult   = lazyregexp.New(`^(.*) \.\.\. (ok|OK| OK|FAIL|ERROR|skipped.*)$`)
	unittestStatuses = map[string]status{"ok": passed, "OK": passed, " OK": passed, "FAIL": failed, "ERROR": failed}
	unittestID       = lazyregexp.New(`\w+ \([\w.]+\)$`)
	unittestFailure  = lazyregexp.New(`^(?:FAIL|ERROR): (\S+)(.*)`)
	// interruptedTest matches a test between whose name and result Django's runner prints the head of its own output.
	interruptedTest = lazyregexp.New(`(?m)^(.*?) \.\.\. Testing against Django installed in (?s:.*?) silenced\)\.\nok$`)
)

// readUnittest reads the verbose output of unittest and Django, as parse_log_django does. The name of a test is
// what stands before " ... ", which is the first line of its docstring if it has one.
func readUnittest(output string) outcome {
	got := newOutcome()
	ids := map[string]string{}
	tracebacks := map[string]bool{}
	var lastName, lastLine string
	for line := range strings.Lines(output) {
		line = strings.TrimSpace(line)
		if name, _, found := strings.Cut(line, " ... "); found {
			lastName = name
			if !unittestID.MatchString(name) && unittestID.MatchString(lastLine) {
				// The id of a test stands on the line before its docstring.
				ids[name] = unittestID.FindString(lastLine)
			}
		}
		lastLine = line
		if m := unittestResult.FindStringSubmatch(line); m != nil {
			// In django__django-7188, a migration prints its message without a line end before the name of a test.
			name := strings.TrimPrefix(m[1], "Applying sites.0002_alter_domain_unique...")
			got.results[name] = cmp.Or(unittestStatuses[m[2]], skipped)
		}
		if m := unittestFailure.FindStringSubmatch(line); m != nil {
			got.results[m[1]] = failed
			tracebacks[m[1]+m[2]] = true
		}
		if strings.HasPrefix(line, "ok") && lastName != "" {
			// What a test prints comes between its name and its result, so "ok" can have a line of its own.
			got.results[lastName] = passed
		}
	}
	for _, m := range interruptedTest.FindAllStringSubmatch(output, -1) {
		got.results[m[1]] = passed
	}
	// This test of Django prints over its own result, and SWE-bench passes it whenever its name appears.
	const versionTest = "--version is equivalent to version"
	if strings.Contains(output, versionTest) && got.results[versionTest] == 0 {
		got.results[versionTest] = passed
	}
	got.markFalsePasses(ids, tracebacks)
	return got
}

var (
	// sympyStatuses maps the marks of SymPy's test runner to statuses. Its other marks, for a skip, an expected failure
	// and an unexpected pass, give no status. Nor does the last test of a file, whose line ends with [OK] or [FAIL].
	sympyStatuses = map[string]status{"ok": passed, "F": failed, "E": failed}
	sympyFile     = lazyregexp.New(`^(\S+\.py)\[\d+\]`)
	sympyFailure  = lazyregexp.New(`^_* ?(\S+\.py)::?(test_\w+) ?_*$`)
)

// readSympy reads the output of bin/test --verbose, as parse_log_sympy does.
func readSympy(output string) outcome {
	got := newOutcome()
	ids := map[string]string{}
	tracebacks := map[string]bool{}
	var file string
	for line := range strings.Lines(output) {
		line = strings.TrimSpace(line)
		if m := sympyFile.FindStringSubmatch(line); m != nil {
			file = m[1]
		}
		if m := sympyFailure.FindStringSubmatch(line); m != nil {
			tracebacks[m[1]+":"+m[2]] = true
		}
		if strings.HasSuffix(line, "[OK]") || strings.HasSuffix(line, "[FAIL]") {
			file = ""
		}
		words := strings.Fields(line)
		if len(words) < 2 || !strings.HasPrefix(words[0], "test_") || sympyStatuses[words[len(words)-1]] == 0 {
			continue
		}
		got.results[words[0]] = sympyStatuses[words[len(words)-1]]
		if file != "" {
			ids[words[0]] = file + ":" + words[0]
		}
	}
	got.markFalsePasses(ids, tracebacks)
	return got
}
