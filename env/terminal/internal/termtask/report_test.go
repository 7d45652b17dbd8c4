package termtask

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/blame"
	"focus/internal/sandbox"
)

func TestLinesOfASummary(t *testing.T) {
	const head = "=== short test summary info ===\n"
	for _, c := range []struct {
		name, output string
		want         float64
	}{
		{"a failure before the head is no result", "FAILED to fetch an index\n" + head + "PASSED t::a\n", 1},
		{"a word alone is no result", head + "PASSED t::a\nERROR\n", 1},
		{"a colon after the word", head + "PASSED t::a\nERROR: not found: t::b\n", 0},
		{"the first of two runs fails", head + "FAILED t::a\n" + head + "PASSED t::b\n", 0},
		{"the second of two runs fails", head + "PASSED t::a\n" + head + "FAILED t::b\n", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			score, reason := readSummary(c.output)
			assert.Equal(t, c.want, score)
			assert.Empty(t, reason)
		})
	}
}

func TestAReportWithAReasonScoresZero(t *testing.T) {
	given := Verdict{Score: 1, Parts: map[string]float64{"reward": 1}, MistakeTurn: new(2), Output: "ok"}
	assert.Equal(t, given, report{Verdict: given}.verdict())
	assert.True(t, report{Verdict: given}.solved())
	assert.Equal(t, "1: ok", report{Verdict: given}.String())

	given.Reason = "too late"
	assert.Equal(t, Verdict{Reason: "too late", Output: "ok"}, report{Verdict: given}.verdict())
	assert.False(t, report{Verdict: given}.solved())
	assert.Equal(t, "no verdict (too late): ok", report{Verdict: given}.String())
}

func TestAVerdictHasTheEndOfTheOutput(t *testing.T) {
	full := strings.Repeat("x", 4096)
	for _, c := range []struct{ name, output, want string }{
		{"at the limit", full + "\n", full},
		{"over the limit", "a" + full, "…" + full},
		{"cut in a letter", "é" + full[1:], "…" + full[1:]},
		{"binary", "a\x00b\xffc", "abc"},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, report{Verdict: Verdict{Output: c.output}}.verdict().Output)
		})
	}
}

const (
	pytestStart  = "=== test session starts ===\n"
	pytestFailed = "=== 1 failed, 2 passed in 0.05s ===\n"
	noHost       = "curl: (6) Could not resolve host: astral.sh\n"
)

func TestWhichTrialsShowThatTheVerifierWorks(t *testing.T) {
	const (
		untouchedFails = "the verifier does not work on an untouched sandbox"
		referenceFails = "the reference solution does not pass"
	)
	for _, c := range []struct {
		name                  string
		reference, repository bool
		scope                 scope
		got                   Verdict
		code                  int
		// want is a part of the refusal, or "" if the task may be played.
		want string
	}{
		{name: "a silent failure"},
		{name: "no verdict", got: Verdict{Reason: "no reward"}, want: untouchedFails},
		{name: "no verdict after tests", got: Verdict{Reason: "no reward", Output: pytestFailed}, want: untouchedFails},
		{name: "no network", got: Verdict{Output: noHost}, want: "cannot start: it needs the network"},
		{name: "no network and no verdict", got: Verdict{Reason: "no reward", Output: noHost}, want: "it needs the network"},
		{name: "no network before pytest", got: Verdict{Output: noHost + pytestStart}},
		{name: "a bad script", got: Verdict{Output: "bash: syntax error near unexpected token `fi'"}, want: "no valid script"},
		{name: "a missing program", got: Verdict{Output: "bash: line 1: jq: command not found"}, want: "jq is missing"},
		{name: "a missing module", got: Verdict{Output: "No module named 'numpy'"}, want: "numpy is missing"},
		{name: "a missing module in a test of pytest", got: Verdict{Output: "No module named 'numpy'\n" + pytestFailed}},
		{name: "a missing module in a test of unittest", got: Verdict{Output: "No module named 'numpy'\nRan 2 tests in 0.1s"}},
		{name: "a missing module and no test", got: Verdict{Output: "No module named 'numpy'\nRan 0 tests in 0.0s"}, want: "numpy is missing"},
		{name: "the prompt asks for the missing program", got: Verdict{Output: "sh: 1: ./greet: not found"}},
		{name: "the prompt names a missing tool", got: Verdict{Output: "bash: pytest: command not found"}, want: "pytest is missing"},
		{name: "a program at a missing path", got: Verdict{Output: "bash: /opt/check: No such file or directory"}, code: 127, want: "check is missing"},
		{name: "a test reads a missing file", got: Verdict{Output: "cat: /app/out: No such file or directory"}, code: 1},

		{name: "the reference passes", reference: true, got: Verdict{Score: 1, Output: noHost}},
		{name: "the reference fails in silence", reference: true, want: referenceFails},
		{name: "the reference fails in tests", reference: true, got: Verdict{Output: pytestFailed}},
		{name: "the reference gets a part", reference: true, got: Verdict{Score: 0.5}},
		{name: "the reference gets a part and no verdict", reference: true, got: Verdict{Score: 0.5, Reason: "too late"}, want: referenceFails},
		{name: "the reference fails on a copy", reference: true, scope: scope{paths: []string{"/app"}}, got: Verdict{Output: pytestFailed}, want: referenceFails},
		{name: "the reference of a repository fails", reference: true, repository: true, got: Verdict{Output: pytestFailed}, want: referenceFails},
		{name: "the tests of the reference need the network", reference: true, got: Verdict{Output: pytestStart + noHost + pytestFailed}, want: referenceFails},
		{name: "only the setup needs the network", reference: true, got: Verdict{Output: noHost + pytestStart + pytestFailed}},
		{name: "the reference lacks a program", reference: true, got: Verdict{Output: "jq: command not found"}, want: "jq is missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := &Task{prompt: "Write greet, and test it with pytest."}
			if c.reference {
				task.solve = func(context.Context, *sandbox.Box) error { return nil }
			}
			if c.repository {
				task.copySources = new(repository).copyChangedSources
			}
			err := task.checkTrial(c.scope, report{Verdict: c.got, code: c.code})
			if c.want == "" {
				assert.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, c.want)
			assert.Equal(t, blame.Refused, blame.Of(err))
		})
	}
}

func TestWhichReportsSuggestAnOutage(t *testing.T) {
	for _, c := range []struct {
		name string
		got  Verdict
		want bool
	}{
		{"no network and no tests", Verdict{Output: noHost}, true},
		{"solved without the network", Verdict{Score: 1, Output: noHost}, false},
		{"tests ran without the network", Verdict{Output: noHost + pytestFailed}, false},
		{"another failure", Verdict{Output: "wrong"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, report{Verdict: c.got}.suggestsOutage())
		})
	}
}

func TestOnlyErrorsOfTheSandboxAreBlamedOnTheTask(t *testing.T) {
	for _, cause := range []error{sandbox.ErrEnded, sandbox.ErrRefused, errFailed} {
		t.Run(cause.Error(), func(t *testing.T) {
			err := blameTask(fmt.Errorf("setup: %w", cause))
			assert.Equal(t, blame.Refused, blame.Of(err))
			assert.False(t, causedInSandbox(err), "it would become the score 0")
		})
	}
	outage := errors.New("no space left on the host")
	assert.Same(t, outage, blameTask(outage))
}
