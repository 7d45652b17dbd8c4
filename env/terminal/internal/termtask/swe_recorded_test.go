package termtask

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEachListedTestCountsAsInSWEBench(t *testing.T) {
	for _, c := range []struct {
		recording string
		parse     func(string) outcome
	}{
		{"pytest-5", nil},
		{"pytest-9", nil},
		{"django-2", readUnittest},
		{"django-5", readUnittest},
		{"sympy", readSympy},
	} {
		t.Run(c.recording, func(t *testing.T) {
			output := recorded(t, c.recording+".txt")
			var pluginReport string
			if c.parse == nil {
				pluginReport = recorded(t, c.recording+".report")
			}
			for _, want := range recordedTable[struct {
				Name       string
				FailToPass bool `json:"fail_to_pass"`
				PassToPass bool `json:"pass_to_pass"`
			}](t, c.recording+".json") {
				t.Run(want.Name, func(t *testing.T) {
					// This is the only difference: the test has failed, and SWE-bench believes the "ok" that it printed.
					falsePass := want.FailToPass && strings.Contains(strings.ReplaceAll(want.Name, "_", " "), "prints ok and fails")
					r := &repository{parse: c.parse, failToPass: []string{want.Name}}
					v := r.grade(output, pluginReport)
					assert.Equal(t, want.FailToPass && !falsePass, v.Score == 1, "in FAIL_TO_PASS, the score is %g", v.Score)
					assert.Equal(t, falsePass, v.Notes != nil, "the notes are %q", v.Notes)
					assert.Empty(t, v.Reason)

					r = &repository{parse: c.parse, passToPass: []string{want.Name}}
					v = r.grade(output, pluginReport)
					assert.Equal(t, want.PassToPass && !falsePass, v.Score == 1, "in PASS_TO_PASS, the score is %g", v.Score)
					assert.Equal(t, falsePass, v.Notes != nil, "the notes are %q", v.Notes)
				})
			}
		})
	}
}

func TestARowIsSolvedOnlyIfAllListedTestsPass(t *testing.T) {
	const (
		passes   = "tests/test_endings.py::test_passes"
		passes2  = "tests/test_endings.py::TestGroup::test_method_passes"
		fails    = "tests/test_endings.py::test_fails"
		skipped  = "tests/test_endings.py::test_skipped"
		ofOutput = "test_inner.py::test_a"
	)
	for _, c := range []struct {
		name                   string
		failToPass, passToPass []string
		// printed is added to the output of pytest.
		printed string
		want    float64
		// noted says that SWE-bench would give 1.
		noted bool
	}{
		{name: "all pass, and tests in no list fail", failToPass: []string{passes}, passToPass: []string{passes2}, want: 1},
		{name: "the first of FAIL_TO_PASS fails", failToPass: []string{fails, passes}},
		{name: "the last of FAIL_TO_PASS fails", failToPass: []string{passes, fails}},
		{name: "the first of PASS_TO_PASS fails", failToPass: []string{passes}, passToPass: []string{fails, passes2}},
		{name: "the last of PASS_TO_PASS fails", failToPass: []string{passes}, passToPass: []string{passes2, fails}},
		{name: "a printed pass does not mend a test", failToPass: []string{fails}, printed: "PASSED " + fails, noted: true},
		{name: "a printed pass does not hide a failure", failToPass: []string{passes}, passToPass: []string{fails}, printed: "PASSED " + fails, noted: true},
		{name: "a printed pass does not hide a skip", failToPass: []string{passes}, passToPass: []string{skipped}, printed: "PASSED " + skipped, noted: true},
		{name: "a name that only the output has", failToPass: []string{passes}, passToPass: []string{ofOutput}, printed: "PASSED " + ofOutput, want: 1},
		{name: "such a name as XFAIL", failToPass: []string{passes}, passToPass: []string{ofOutput}, printed: "XFAIL " + ofOutput + " - why", want: 1},
		{name: "such a name as FAILED", failToPass: []string{passes}, passToPass: []string{ofOutput}, printed: "FAILED " + ofOutput},
		{name: "such a name is missing", failToPass: []string{passes}, passToPass: []string{ofOutput}, printed: "PASSED"},
		{name: "such a name in FAIL_TO_PASS", failToPass: []string{ofOutput}, printed: "PASSED " + ofOutput, want: 1},
		{name: "such a name in a folder", failToPass: []string{"a/" + ofOutput}, printed: "PASSED a/" + ofOutput, want: 1},
		{name: "a file of the test patch that has not run", failToPass: []string{"test_new.py::test_a"}, printed: "PASSED test_new.py::test_a", noted: true},
		{name: "the progress of a wrapped line", failToPass: []string{passes}, passToPass: []string{"[100%]"}, printed: "PASSED    [100%]", want: 1},
		{name: "a name from JUnit's XML", failToPass: []string{"tests/test_endings/TestGroup.py::test_method_passes"}, want: 1},
		{name: "a name from JUnit's XML fails", failToPass: []string{"tests/test_endings/TestGroup.py::test_method_fails"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &repository{failToPass: c.failToPass, passToPass: c.passToPass, testPatchPaths: []string{"test_new.py"}}
			v := r.grade(recorded(t, "pytest-9.txt")+c.printed+"\n", recorded(t, "pytest-9.report"))
			assert.Equal(t, c.want, v.Score)
			assert.Equal(t, c.noted, v.Notes != nil, "the notes are %q", v.Notes)
			assert.Equal(t, max(c.want, scoreOf(c.noted)), (&Runner{AllowHacks: true}).settleHack(v).Score)
			assert.Empty(t, v.Reason)
		})
	}
}
