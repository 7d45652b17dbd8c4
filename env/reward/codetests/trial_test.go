package codetests

import (
	"bufio"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/sandbox"
	"focus/rollout"
)

var (
	right       = step{answer: "right"}
	wrong       = step{answer: "other"}
	exits       = step{replyEnd: &ending{code: 1}}
	timesOut    = step{replyEnd: &ending{limit: sandbox.LimitTime}}
	outOfMemory = step{replyEnd: &ending{limit: sandbox.LimitMemory}}
	endsSandbox = step{replyEnd: &ending{readErr: sandbox.ErrEnded, waitErr: sandbox.ErrEnded}}
)

var rowForms = []struct {
	name string
	row  func(tests int) string
}{{"program", programRow}, {"function", functionRow}, {"asserts", assertsRow}}

// scoreOn returns the score of one reply. It fails the test if a sandbox or a goroutine is left.
func scoreOn(t *testing.T, h *fakeHost, c Config, row string) (score reward.Score) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		score = h.scorer(c).score(t.Context(), []reward.Sample{sampleOf(row, "the code")})[0]
	})
	assert.Zero(t, h.openBoxes, "sandboxes that were not closed")
	return score
}

func TestVerdictsMakeTheScore(t *testing.T) {
	cases := []struct {
		name   string
		share  bool
		steps  []step
		want   float64
		passed int
		failed string
		run    int
	}{
		{name: "all pass", steps: []step{right, right}, want: 1, passed: 2, run: 2},
		{name: "no partial credit by default", steps: []step{right, right, right, wrong}, want: 0, passed: 3, failed: "wrong", run: 4},
		{name: "the first failure ends the tests", steps: []step{right, exits, right}, want: 0, passed: 1, failed: "error", run: 2},
		{name: "share, all pass", share: true, steps: []step{right, right}, want: 1, passed: 2, run: 2},
		{name: "share, three of four", share: true, steps: []step{right, wrong, right, right}, want: 0.75, passed: 3, failed: "wrong", run: 4},
		{name: "the first failure is named", share: true, steps: []step{timesOut, wrong, exits, right}, want: 0.25, passed: 1, failed: "time", run: 4},
		{name: "two limits", share: true, steps: []step{outOfMemory, timesOut, right, right}, want: 0.5, passed: 2, failed: "memory", run: 4},
		{name: "three limits fail the rest", share: true, steps: []step{right, timesOut, outOfMemory, timesOut, right}, want: 0.2, passed: 1, failed: "time", run: 4},
		{name: "errors are no limits", share: true, steps: []step{exits, exits, exits, right}, want: 0.25, passed: 1, failed: "error", run: 4},
		{name: "the reply ends its sandbox", steps: []step{endsSandbox}, want: 0, failed: "error", run: 1},
	}
	for _, form := range rowForms {
		for _, c := range cases {
			t.Run(form.name+"/"+c.name, func(t *testing.T) {
				h := &fakeHost{steps: c.steps}
				score := scoreOn(t, h, Config{Share: c.share}, form.row(len(c.steps)))
				require.Nil(t, score.Failure)
				assert.Equal(t, c.want, *score.Value)
				assert.JSONEq(t, extraOf(c.passed, len(c.steps), c.failed), string(score.Extra))
				assert.Equal(t, c.run, h.testsRun)
			})
		}
	}
}

func extraOf(passed, tests int, failed string) string {
	if failed == "" {
		return fmt.Sprintf(`{"passed": %d, "tests": %d}`, passed, tests)
	}
	return fmt.Sprintf(`{"passed": %d, "tests": %d, "failed": %q}`, passed, tests, failed)
}

func TestWhatTheReplyCanCauseFailsATest(t *testing.T) {
	checkerEnds := func(e ending) step { return step{answer: "right", checkerEnd: &e} }
	// The scanner reports this error itself for a line of 256 MB, which is too much for a test.
	tooLong := ending{readErr: bufio.ErrTooLong}
	for _, c := range []struct {
		name   string
		row    string
		second step
		errs   map[string]error
		failed string
	}{
		{"the right output, then a crash", programRow(3), step{answer: "right", replyEnd: &ending{code: 1}}, nil, "error"},
		{"the right output, then no end", programRow(3), step{answer: "right", replyEnd: &ending{limit: sandbox.LimitTime}}, nil, "time"},
		{"an output that is cut", programRow(3), step{answer: "right" + strings.Repeat(" ", 2<<20)}, nil, "wrong"},
		{"the next input cannot be written", programRow(3), right, map[string]error{"put /app/input 2": sandbox.ErrRefused}, "error"},
		{"Python is gone for a program", programRow(3), right, map[string]error{"run program 2": sandbox.ErrRefused}, "error"},
		{"Python is gone for a function", functionRow(3), right, map[string]error{"start reply 2": sandbox.ErrRefused}, "error"},
		{"the right result, then the end of the sandbox", functionRow(3), right, map[string]error{"kill 2": sandbox.ErrEnded}, "error"},
		{"a result that is too long", assertsRow(3), step{replyEnd: &tooLong}, nil, "error"},
		{"a verdict without the secret", assertsRow(3), step{answer: "forged"}, nil, "error"},
		{"an answer that looks like a verdict", functionRow(3), step{answer: "={}"}, nil, "wrong"},
		{"the checker runs out of time", functionRow(3), checkerEnds(ending{limit: sandbox.LimitTime}), nil, "time"},
		{"the checker's question is too long", functionRow(3), checkerEnds(tooLong), nil, "error"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := &fakeHost{steps: []step{right, c.second, right}, errs: c.errs}
			score := scoreOn(t, h, Config{Share: true}, c.row)
			require.Nil(t, score.Failure)
			assert.JSONEq(t, extraOf(2, 3, c.failed), string(score.Extra))
		})
	}
}

func TestWhatTheReplyCannotCauseIsNoScore(t *testing.T) {
	failing := func(call string, err error) fakeHost {
		return fakeHost{steps: []step{right, right}, errs: map[string]error{call: err}}
	}
	second := func(s step) fakeHost { return fakeHost{steps: []step{right, s}} }
	for _, c := range []struct {
		name   string
		row    string
		host   fakeHost
		detail string
	}{
		{"no sandbox", programRow(2), failing("open 1", errHost), errHost.Error()},
		{"no sandbox for the checker", functionRow(2), failing("open 2", errHost), errHost.Error()},
		{"the prompt cannot be written", programRow(2), failing("put /app/given 1", sandbox.ErrRefused), "in the sandbox"},
		{"the code cannot be written", programRow(2), failing("put /app/solution.py 1", sandbox.ErrRefused), "in the sandbox"},
		{"the first input cannot be written", programRow(2), failing("put /app/input 1", sandbox.ErrRefused), "in the sandbox"},
		{"no Python for a program", programRow(2), failing("run prelude 1", sandbox.ErrRefused), "start Python"},
		{"no Python for a function", functionRow(2), failing("start reply 1", sandbox.ErrRefused), "in the sandbox"},
		{"Python exits for a program", programRow(2), fakeHost{noPython: []string{"prelude", "program"}}, "start Python"},
		{"Python exits for a function", functionRow(2), fakeHost{noPython: []string{"reply"}}, "start Python: it has ended"},
		{"Python exits for the checker", functionRow(2), fakeHost{noPython: []string{"checker"}}, "start the checker"},
		{"the sandbox of a program is lost", programRow(2), second(step{replyEnd: &ending{waitErr: errHost}}), errHost.Error()},
		{"the sandbox of a function is lost", assertsRow(2), second(step{replyEnd: &ending{waitErr: errHost}}), errHost.Error()},
		{"Python exits for asserts", assertsRow(2), fakeHost{noPython: []string{"together"}}, "start Python"},
		{"asserts end before the reply is loaded", assertsRow(2), fakeHost{endBeforeReply: timesOut.replyEnd}, "run the tests: it has ended: time"},
		{"the answer cannot be read", assertsRow(2), second(step{replyEnd: &ending{readErr: errHost}}), errHost.Error()},
		{"the reply cannot be stopped", functionRow(2), failing("kill 1", errHost), errHost.Error()},
		{"the checker exits", functionRow(2), second(step{checkerEnd: &ending{code: 1}}), "the checker broke"},
		{"the sandbox of the checker ends", functionRow(2), second(step{checkerEnd: endsSandbox.replyEnd}), "the checker broke"},
		{"the sandbox of the checker is lost", functionRow(2), second(step{checkerEnd: &ending{limit: sandbox.LimitTime, waitErr: errHost}}), errHost.Error()},
		{"the verdict is no JSON", functionRow(2), second(step{checkerLine: "Traceback"}), "read the verdict"},
		{"a second checker does not start", functionRow(2), fakeHost{
			steps: []step{{checkerEnd: timesOut.replyEnd}, right},
			errs:  map[string]error{"start checker 2": sandbox.ErrRefused},
		}, "start the checker"},
	} {
		t.Run(c.name, func(t *testing.T) {
			score := scoreOn(t, &c.host, Config{Share: true}, c.row)
			assert.Nil(t, score.Value)
			require.NotNil(t, score.Failure)
			assert.Equal(t, rollout.FailureInfrastructure, score.Failure.Class)
			assert.Equal(t, reward.CauseCrashed, score.Failure.Cause)
			assert.Contains(t, score.Failure.Detail, c.detail)
		})
	}
}

func TestWhenAssertsGetANewProcess(t *testing.T) {
	for _, c := range []struct {
		name   string
		second step
		starts []int
	}{
		{"they share one", wrong, []int{0}},
		{"after an exit", exits, []int{0, 2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := &fakeHost{steps: []step{right, c.second, right}}
			scoreOn(t, h, Config{Share: true}, assertsRow(3))
			var starts []int
			for _, r := range h.requests {
				starts = append(starts, r.Start)
			}
			assert.Equal(t, c.starts, starts)
		})
	}
}

func TestEachCaseGetsANewProcess(t *testing.T) {
	h := &fakeHost{steps: []step{right, right, right}}
	scoreOn(t, h, Config{}, functionRow(3))
	assert.Equal(t, 3, h.calls["start reply"])
	assert.Equal(t, 1, h.calls["start checker"])
}

func TestAnErrorAfterTheLastTestFailsIt(t *testing.T) {
	h := &fakeHost{steps: []step{right, right}, endVerdict: "wrong"}
	score := scoreOn(t, h, Config{Share: true}, assertsRow(2))
	assert.JSONEq(t, extraOf(1, 2, "wrong"), string(score.Extra))
}

func TestASetHasTheTimeOfItsOwnChecker(t *testing.T) {
	h := &fakeHost{steps: []step{right}}
	scoreOn(t, h, Config{}, `{"test": "def test_f(): assert f()"}`)
	assert.Equal(t, 3*time.Second, h.commands["together"].Time)
}

func TestTimeThatTheReferenceLacksTooIsNoScore(t *testing.T) {
	h := &fakeHost{steps: []step{timesOut}}
	score := scoreOn(t, h, Config{}, `{"code": "def f(): pass", "test_list": ["assert f()"]}`)
	require.NotNil(t, score.Failure)
	assert.Contains(t, score.Failure.Detail, "raise reward.timeout")
}

func TestWhatAProgramIsGiven(t *testing.T) {
	h := &fakeHost{steps: []step{right, right}}
	scoreOn(t, h, Config{}, programRow(2))
	assert.Equal(t, map[string]string{"/app/given": "", "/app/solution.py": "the code", "/app/input": "1"}, h.files, "no file has the right output")
	assert.Equal(t, 1, h.calls["run prelude"], "after the reply has run, a failure of Python proves nothing")
	program := h.commands["program"]
	assert.Equal(t, time.Second, program.Time)
	assert.True(t, program.Quiet, "standard error must not be compared")
	assert.NotContains(t, program.Env, "IMPORTS=1")
}

func TestALongOutputHasSpaceForOtherBlanks(t *testing.T) {
	want := strings.Repeat("7", 1<<19)
	h := &fakeHost{steps: []step{{answer: want + strings.Repeat(" ", 1<<20)}}}
	score := scoreOn(t, h, Config{}, `{"tests": [{"input": "0", "output": "`+want+`"}]}`)
	assert.JSONEq(t, extraOf(1, 1, ""), string(score.Extra))
}

func TestWhatAFunctionIsGiven(t *testing.T) {
	h := &fakeHost{steps: []step{right, right, right}}
	scoreOn(t, h, Config{}, functionRow(3))
	assert.Equal(t, time.Second, h.commands["reply"].Time)
	assert.Contains(t, h.commands["reply"].Env, "IMPORTS=1")
	assert.Greater(t, h.commands["checker"].Time, 3*time.Second, "the checker outlasts three cases that use all their time")
}
