package termtask

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/fault/blame"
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
	assert.Equal(t, "1:\nok", report{Verdict: given}.String())

	given.Reason = "too late"
	assert.Equal(t, Verdict{Reason: "too late", Output: "ok"}, report{Verdict: given}.verdict())
	assert.False(t, report{Verdict: given}.solved())
	assert.Equal(t, "no verdict (too late):\nok", report{Verdict: given}.String())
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
			assert.Equal(t, c.want, report{Output: c.output}.verdict().Output)
		})
	}
}

const (
	pytestFailed = "=== 1 failed, 2 passed in 0.05s ===\n"
	noHost       = "curl: (6) Could not resolve host: astral.sh\n"
)

func TestWhichTrialsLetATaskBePlayed(t *testing.T) {
	for _, c := range []struct {
		name      string
		reference bool
		got       Verdict
		// want is a part of the refusal, or "" if the task may be played.
		want string
	}{
		{name: "a silent failure"},
		{name: "no verdict", got: Verdict{Reason: "no reward"}, want: "on an untouched sandbox, the verifier gives no verdict (no reward)"},
		{name: "a file that the task asks for", got: Verdict{Output: "FileNotFoundError: /app/answer"}},
		{name: "a module that the task asks for", got: Verdict{Output: "ModuleNotFoundError: No module named 'slug'"}},
		{name: "words of a network", got: Verdict{Output: noHost}},

		{name: "the reference passes", reference: true, got: Verdict{Score: 1, Output: noHost}},
		{name: "the reference fails in silence", reference: true, want: "the reference solution gets 0"},
		{name: "the reference fails in tests", reference: true, got: Verdict{Output: pytestFailed}, want: "gets 0:\n=== 1 failed"},
		{name: "the reference gets a part", reference: true, got: Verdict{Score: 0.5}, want: "gets 0.5"},
		{name: "the reference gets no verdict", reference: true, got: Verdict{Score: 1, Reason: "too late"}, want: "gets no verdict (too late)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := new(Task)
			if c.reference {
				task.solve = func(context.Context, *sandbox.Box) error { return nil }
			}
			err := task.checkTrial(report{Verdict: c.got})
			if c.want == "" {
				assert.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, c.want)
			assert.Equal(t, blame.Refused, blame.Of(err))
			assert.True(t, blame.IsBadTask(err))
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
		{"another failure", Verdict{Output: "FileNotFoundError"}, false},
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
