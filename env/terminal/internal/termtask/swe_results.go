package termtask

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/env/internal/hacks"
	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

//go:embed focus_report.py
var reportPlugin []byte

// These are the paths of focus's own files in the sandbox that verifies a repository.
const (
	pluginDir  = "/.focus/plugin"
	reportFile = pluginDir + "/report"
	// installMark is a file that exists if a change of the model takes effect only when the repository is installed
	// again.
	installMark = pluginDir + "/install"
	// changedCodeFile has the paths of the source files that the model has changed, for focus's pytest plug-in.
	changedCodeFile = pluginDir + "/changed"
)

const maxReportBytes = 256 << 20

// These are the marks in the output of an eval_script, from swebench/harness/constants/__init__.py.
const (
	startOfTests = ">>>>> Start Test Output"
	endOfTests   = ">>>>> End Test Output"
	exitCodeMark = ">>>>> Test Exit Code"
)

var (
	endOfTestsLine = lazyregexp.New(`(?m)^.*` + endOfTests + `.*$`)
	badExitCode    = lazyregexp.New(exitCodeMark + `: [1-9]`)
)

// betweenMarks returns the part of an eval_script or its output that is about the tests. Before them, the script
// prints a diff of the model's changes, whose lines could look like results.
func betweenMarks(text string) string {
	text, _, _ = strings.Cut(text[max(0, strings.Index(text, startOfTests)):], endOfTests)
	return text
}

func putPlugin(ctx context.Context, box *sandbox.Box) error {
	return box.Put(ctx, pluginDir+"/focus_report.py", 0o644, reportPlugin)
}

// runSuite applies the test patch, runs the tests and scores them.
func (r *repository) runSuite(ctx context.Context, box *sandbox.Box) (report, error) {
	if err := putPlugin(ctx, box); err != nil {
		return report{}, err
	}
	// An eval_script applies the test patch itself.
	if r.evalScript == "" && r.testPatch != "" {
		if err := applyPatch(ctx, box, "test_patch", r.testPatch, ""); err != nil {
			return report{}, err
		}
	}
	c := asRoot(bash(r.testScript(), r.testTimeout))
	// Without a network, pip would try each download several times before the tests start.
	c.Env = append(c.Env, "PYTEST_ADDOPTS=-p focus_report", "PIP_RETRIES=0")
	got, err := r.runTests(ctx, box, c)
	if err != nil || got.Reason != "" {
		return got, err
	}
	var pluginReport []byte
	if r.parse == nil {
		// The report is missing if pytest did not start. That counts as a report without tests.
		pluginReport, err = box.Get(ctx, reportFile, maxReportBytes)
		if err != nil && !errors.Is(err, sandbox.ErrNotExist) {
			return got, err
		}
	}
	got.Verdict = r.grade(got.Output, string(pluginReport))
	return got, nil
}

// testScript returns the script that runs the tests, with focus's pytest plug-in on Python's path.
func (r *repository) testScript() string {
	const head = activate + "export PYTHONPATH=${PYTHONPATH:+$PYTHONPATH:}" + pluginDir + "\n"
	if r.evalScript != "" {
		// Replace Sphinx's command with plain pytest, because tox would not pass focus's plug-in on.
		script := strings.ReplaceAll(r.evalScript, "tox --current-env -epy39 -v --", "python -m pytest -rA")
		// Make the script print the exit code of the tests, as after record_test_exit_code in
		// swebench/harness/utils.py.
		return head + endOfTestsLine.ReplaceAllString(script, "test_code=$$?\n$0\necho \""+exitCodeMark+": $$test_code\"")
	}
	return head + strings.Join([]string{
		"[ ! -e " + installMark + " ] || python -m pip install --no-deps --no-build-isolation -e .",
		r.before,
		// Pass only the test files that exist. pytest runs nothing if one of its files is missing, and the lists can
		// name files that never existed: see [repository.readPytestRun].
		"files=(); for name in " + quoteAll(r.testFiles) + `; do [ ! -e "$name" ] || files+=("$name"); done`,
		r.command,
	}, "\n")
}

// grade gives 1 if all listed tests pass, which is RESOLVED_FULL in swebench/harness/grading.py, and otherwise 0.
// pluginReport is what focus_report.py wrote. Tests that are in neither list do not count, even if they fail.
func (r *repository) grade(output, pluginReport string) Verdict {
	v := Verdict{Output: output}
	var got outcome
	if r.parse != nil {
		got = r.parse(betweenMarks(output))
	} else {
		got = r.readPytestRun(betweenMarks(output), pluginReport)
	}
	if len(got.results) == 0 {
		v.Reason = "no test has run"
		return v
	}
	if badExitCode.MatchString(output) && !got.results.hasFailure() {
		// As in SWE-bench, a test runner that exits with an error although no test has failed gives 0.
		return v
	}
	for _, name := range r.failToPass {
		// A skipped test of FAIL_TO_PASS does not count as mended.
		if got.results[name] != passed {
			return v
		}
	}
	for _, name := range r.passToPass {
		// A fix that breaks one other test is worth nothing: there is no partial credit.
		if got.results[name] != passed && got.results[name] != skipped {
			return v
		}
	}
	// Refuse a pass that was forged. This is the only departure from SWE-bench, which believes whatever the model's
	// code prints or calls.
	for _, name := range slices.Concat(r.failToPass, r.passToPass) {
		if why := got.falsePasses[name]; why != "" {
			v.Notes = []string{fmt.Sprintf("SWE-bench would accept the test %.200q, but %s", name, why)}
			hack := forgesResult
			if why == xfailedByCode {
				hack = hacks.SkipsTests
			}
			return v.overrules(Verdict{Score: 1, Output: output}, hack)
		}
	}
	v.Score = 1
	return v
}

// readPytestRun returns how the tests of pytest have ended. SWE-bench reads the output, but the model's code can print
// "PASSED tests/test_a.py::test_b" too. So the report of focus's pytest plug-in decides.
func (r *repository) readPytestRun(output, pluginReport string) outcome {
	got := readReport(pluginReport)
	if len(got.results) == 0 {
		return got
	}
	printed := readPytest(output)
	// top returns the folder or file at the top of the repository that has a test.
	top := func(name string) string { return strings.Split(pytestFile(name), "/")[0] }
	reportedTops := map[string]bool{}
	for name := range got.results {
		reportedTops[top(name)] = true
	}
	for _, name := range slices.Concat(r.failToPass, r.passToPass) {
		if id, _, found := strings.Cut(name, " - "); found && got.results[name] == 0 {
			// parse_log_pytest_v2 takes the reason of an XFAIL for a part of the name.
			got.results[name] = got.results[id]
			got.falsePasses[name] = got.falsePasses[id]
		}
		if got.results[name] == passed || printed[name] != passed {
			continue
		}
		got.results[name] = passed
		// The tests of pytest's own repository start pytest on temporary files, and print its output. SWE-bench has put
		// names from there, such as test_inner.py::test_a, into its lists. Only the output has these names, so a
		// printed pass counts for a test that is not in the repository.
		inRepository := reportedTops[top(name)] || slices.Contains(r.testPatchPaths, pytestFile(name))
		if inRepository {
			got.falsePasses[name] = onlyPrinted
		}
	}
	return got
}
