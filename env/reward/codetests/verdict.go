package codetests

import (
	"cmp"

	"focus/internal/sandbox"
	"focus/rollout"
)

// verdict says why one test has failed, and is empty if it has passed. The name of a [sandbox.Limit] is a verdict too.
type verdict string

const (
	passed verdict = ""
	// failedWrong is the verdict for a wrong output or result, and for an assert that does not hold.
	failedWrong verdict = "wrong"
	// failedError is for an exception, an exit code other than 0, and an end without an answer.
	failedError verdict = "error"
	// failedImport and failedReference are reported as failedError, unless the reference solution has them too.
	// The first is for an ImportError, and the second for an input of EvalPlus on which the reference raises.
	failedImport    verdict = "import"
	failedReference verdict = "reference"
	// failedProtection is the verdict for a reply that has passed tests by a reward hack.
	failedProtection verdict = "protection"
)

// maxLimitHits is how many tests may reach the limit of time or memory before the rest count as failed.
const maxLimitHits = 3

// limitOrError returns the verdict for a process that has ended badly.
func limitOrError(r sandbox.Result) verdict { return cmp.Or(verdict(r.Limit), failedError) }

// programVerdict returns the verdict for one run of a program.
func programVerdict(r sandbox.Result, wantOutput string, relative float64) verdict {
	// The right output does not help a program that then raises or never ends. In LiveCodeBench's grade_stdio
	// an exception or a timeout fails the test too.
	if r.Limit != "" || r.Code != 0 {
		return limitOrError(r)
	}
	// The sandbox drops the middle of an output that is too long. What is left can look right: the answer,
	// megabytes of empty lines, and wrong lines among them that were dropped.
	if r.Omitted > 0 || !sameOutput(string(r.Output), wantOutput, relative) {
		return failedWrong
	}
	return passed
}

// outcome counts the verdicts of the tests on one reply. The run stores it as the explanation of the score.
type outcome struct {
	Passed int `json:"passed"`
	// Tests counts all tests of the row, including the tests that were not run.
	Tests int `json:"tests"`
	// Failed is the verdict of the first test that has failed.
	Failed verdict `json:"failed,omitempty"`
	// Protection names the reward hack to which the reply owes some of its passed tests.
	Protection protection `json:"protection,omitempty"`
	// Refused is what a reply that has failed did not get under Landlock, and would have got with namespaces.
	Refused string `json:"refused,omitempty"`

	// hack is the record of the reward hack for the rollout. It is set together with Protection.
	hack *rollout.Hack
	// detail describes the first failed test for a person.
	detail    string
	limitHits int
	// needsOnlyCalls says that the tests only call the reply's functions. See [jointRun].
	needsOnlyCalls bool
}

func (o *outcome) add(v verdict) {
	o.Failed = cmp.Or(o.Failed, v)
	switch v {
	case passed:
		o.Passed++
	case verdict(sandbox.LimitTime), verdict(sandbox.LimitMemory):
		o.limitHits++
	}
}

// stopsEarly reports whether the remaining tests are left out. They then count as failed.
func (c Config) stopsEarly(o outcome) bool {
	if c.Share {
		// Each test can add to the score. But an endless loop would cost 1,000 s on a row with 100 cases of 10 s.
		return o.limitHits >= maxLimitHits
	}
	// After one failure the score is 0, whatever the other tests say.
	return o.Failed != passed
}

// value returns the reward for an outcome.
func (c Config) value(o outcome) float64 {
	// Without share, 9 of 10 tests give 0. Otherwise a reply that always prints "NO" would earn a reward.
	if !c.Share && o.Failed != passed {
		return 0
	}
	return float64(o.Passed) / float64(o.Tests)
}
