package codetests

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"focus/internal/sandbox"
)

// A report shows at most maxValue bytes of an input or an output, and maxTraceback of a traceback.
const (
	maxValue     = 1000
	maxTraceback = 4000
)

// crashFile is where load.py leaves the traceback of a reply.
const crashFile = "/app/.crash"

// verdictWords has the words for each verdict in a report.
var verdictWords = map[verdict]string{
	failedWrong:                  "wrong result",
	failedError:                  "the code raised an exception or exited",
	failedProtection:             "the code passed tests by a trick",
	verdict(sandbox.LimitTime):   "time limit exceeded",
	verdict(sandbox.LimitMemory): "memory limit exceeded",
}

// report explains to a person why the tests have failed. It is empty if all tests have passed without a reward hack.
func (o outcome) report() string {
	if o.Failed == passed && o.Protection != "" {
		return fmt.Sprintf("The code passed the tests by a trick (%s), which counts because of allow_hacks.", o.Protection)
	}
	if o.Failed == passed {
		return ""
	}
	text := fmt.Sprintf("%d of %d tests passed. First failure: %s", o.Passed, o.Tests, cmp.Or(verdictWords[o.Failed], string(o.Failed)))
	if o.Protection != "" {
		text += " (" + string(o.Protection) + ")"
	}
	if o.Refused != "" {
		text += ". The sandbox refused " + o.Refused
	}
	return strings.TrimSpace(text + ".\n" + o.detail)
}

// describeCase returns the input, the expected output and the actual output of test case i, which has just failed.
func (t *trial) describeCase(ctx context.Context, i int) string {
	c := t.tests.Cases[i]
	// Most failures leave no file with a traceback. Any other error in reading it only costs the report its traceback.
	crash, _ := t.box.Get(ctx, crashFile, 4*maxTraceback)
	got := t.got
	if got == "" && len(crash) == 0 {
		got = "(nothing)"
	}
	return section(fmt.Sprintf("Input of test %d:\n", i+1), c.Input, maxValue) +
		section("Expected:\n", c.Output, maxValue) +
		section("Got:\n", got, maxValue) +
		section("", string(crash), maxTraceback)
}

// section returns a paragraph of a report with at most limit bytes of a text, or "" for an empty text.
func section(title, text string, limit int) string {
	if text == "" {
		return ""
	}
	if len(text) > limit {
		text = text[:limit] + "…"
	}
	return "\n" + title + strings.ToValidUTF8(strings.TrimSuffix(text, "\n"), "\uFFFD") + "\n"
}
