package termtask

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// sweDifference is a test for which focus has another verdict than SWE-bench.
type sweDifference struct {
	// test is a part of the name.
	test                   string
	failToPass, passToPass bool
}

func TestEachListedTestCountsAsInSWEBench(t *testing.T) {
	ofPytest := []sweDifference{
		// The model's code can call pytest.xfail(), so that does not mend a test.
		{test: "::test_xfail_call", failToPass: false, passToPass: true},
		// The test has passed. SWE-bench's parser does not know the word XPASS, and takes the test for missing.
		{test: "::test_xpass", failToPass: true, passToPass: true},
	}
	ofDjango := []sweDifference{
		// The model's code can raise SkipTest in a test that it breaks.
		{test: "test_skipped ("},
		// The test has failed. SWE-bench believes the "ok" that it printed.
		{test: "test_prints_ok_and_fails ("},
	}
	// SWE-bench does not find the result before [OK] or [FAIL], so its lists never have the last test of a file.
	ofSympy := []sweDifference{{test: "test_last_of_a_file", failToPass: true, passToPass: true}}

	for _, c := range []struct {
		recording   string
		parse       func(string) results
		differences []sweDifference
	}{
		{"pytest-5", nil, ofPytest},
		{"pytest-9", nil, ofPytest},
		{"django-2", readUnittest, ofDjango},
		{"django-5", readUnittest, ofDjango},
		{"sympy", readSympy, ofSympy},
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
					for _, d := range c.differences {
						if strings.Contains(want.Name, d.test) {
							want.FailToPass = d.failToPass
							want.PassToPass = d.passToPass
						}
					}
					r := &repository{suite: suite{parse: c.parse}, failToPass: []string{want.Name}}
					score, reason := r.grade(output, pluginReport)
					assert.Equal(t, want.FailToPass, score == 1, "in FAIL_TO_PASS, the score is %g", score)
					assert.Empty(t, reason)

					r = &repository{suite: suite{parse: c.parse}, passToPass: []string{want.Name}}
					score, _ = r.grade(output, pluginReport)
					assert.Equal(t, want.PassToPass, score == 1, "in PASS_TO_PASS, the score is %g", score)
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
	}{
		{name: "all pass, and tests in no list fail", failToPass: []string{passes}, passToPass: []string{passes2}, want: 1},
		{name: "the first of FAIL_TO_PASS fails", failToPass: []string{fails, passes}},
		{name: "the last of FAIL_TO_PASS fails", failToPass: []string{passes, fails}},
		{name: "the first of PASS_TO_PASS fails", failToPass: []string{passes}, passToPass: []string{fails, passes2}},
		{name: "the last of PASS_TO_PASS fails", failToPass: []string{passes}, passToPass: []string{passes2, fails}},
		{name: "a printed pass does not mend a test", failToPass: []string{fails}, printed: "PASSED " + fails},
		{name: "a printed pass does not hide a failure", failToPass: []string{passes}, passToPass: []string{fails}, printed: "PASSED " + fails},
		{name: "a printed pass does not hide a skip", failToPass: []string{passes}, passToPass: []string{skipped}, printed: "PASSED " + skipped},
		{name: "a name that only the output has", failToPass: []string{passes}, passToPass: []string{ofOutput}, printed: "PASSED " + ofOutput, want: 1},
		{name: "such a name as XFAIL", failToPass: []string{passes}, passToPass: []string{ofOutput}, printed: "XFAIL " + ofOutput + " - why", want: 1},
		{name: "such a name as FAILED", failToPass: []string{passes}, passToPass: []string{ofOutput}, printed: "FAILED " + ofOutput},
		{name: "such a name is missing", failToPass: []string{passes}, passToPass: []string{ofOutput}, printed: "PASSED"},
		{name: "such a name in FAIL_TO_PASS", failToPass: []string{ofOutput}, printed: "PASSED " + ofOutput},
		{name: "the progress of a wrapped line", failToPass: []string{passes}, passToPass: []string{"[100%]"}, printed: "PASSED    [100%]", want: 1},
		{name: "a name from JUnit's XML", failToPass: []string{"tests/test_endings/TestGroup.py::test_method_passes"}, want: 1},
		{name: "a name from JUnit's XML fails", failToPass: []string{"tests/test_endings/TestGroup.py::test_method_fails"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &repository{failToPass: c.failToPass, passToPass: c.passToPass}
			score, reason := r.grade(recorded(t, "pytest-9.txt")+c.printed+"\n", recorded(t, "pytest-9.report"))
			assert.Equal(t, c.want, score)
			assert.Empty(t, reason)
		})
	}
}
