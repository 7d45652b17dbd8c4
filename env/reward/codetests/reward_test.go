package codetests

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/rollout"
)

func TestTimeoutIsValidated(t *testing.T) {
	for _, c := range []struct {
		timeout time.Duration
		valid   bool
	}{{0, true}, {-time.Second, false}, {499 * time.Millisecond, false}, {500 * time.Millisecond, true}, {time.Hour, true}, {time.Hour + 1, false}} {
		t.Run(c.timeout.String(), func(t *testing.T) {
			err := Config{Timeout: c.timeout}.Validate()
			assert.Equal(t, c.valid, err == nil, err)
		})
	}
}

func TestEachSampleGetsItsOwnScore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{steps: []step{right, wrong}}
		samples := []reward.Sample{sampleOf(programRow(2), ""), sampleOf(`{}`, ""), sampleOf(programRow(1), "")}
		scores := h.scorer(Config{}).score(t.Context(), samples)
		require.Len(t, scores, 3)
		assert.Equal(t, new(0.0), scores[0].Value)
		assert.Nil(t, scores[1].Value)
		assert.Equal(t, new(1.0), scores[2].Value)
	})
}

func TestACancelledCallGivesNoScore(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	h := &fakeHost{steps: []step{right}}
	score := h.scorer(Config{}).score(ctx, []reward.Sample{sampleOf(programRow(1), "")})[0]
	assert.Nil(t, score.Value)
	require.NotNil(t, score.Failure)
	assert.ErrorIs(t, score.Failure.Err, context.Canceled)
}

func TestUnusableTestsBlameTheRow(t *testing.T) {
	for _, c := range []struct{ name, row, detail string }{
		{"no tests", `{"answer": 1}`, "rows:1: the tests cannot be used: the row has no tests"},
		{"Python refuses them", assertsRow(1), "rows:1: the tests cannot be used: No module named scipy"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := &fakeHost{firstLine: "unusable No module named scipy"}
			score := scoreOn(t, h, Config{}, c.row)
			assert.Nil(t, score.Value)
			require.NotNil(t, score.Failure)
			assert.Equal(t, reward.CauseNoTruth, score.Failure.Cause)
			assert.Contains(t, score.Failure.Detail, c.detail)
		})
	}
}

func TestWhenTheTruthHasTheTests(t *testing.T) {
	row := []byte(programRow(1))
	truth := []byte(`{"inputs": ["1", "2"], "outputs": ["1", "2"]}`)
	for _, c := range []struct {
		name  string
		task  rollout.Task
		tests int
	}{
		{"not if focus has chosen its column", rollout.Task{Row: row, Truth: []byte(`"42"`)}, 1},
		{"if the user has named its column", rollout.Task{Row: row, Truth: truth, Original: rollout.Original{TruthColumn: "mine"}}, 2},
		{"if there is no row", rollout.Task{Truth: truth}, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			tests, err := testsOf(c.task)
			require.NoError(t, err)
			assert.Equal(t, c.tests, tests.Len())
		})
	}
}

func TestANamedColumnThatARowLacksIsNotReplaced(t *testing.T) {
	_, err := testsOf(rollout.Task{Row: []byte(programRow(1)), Original: rollout.Original{TruthColumn: "mine"}})
	assert.ErrorContains(t, err, "the row has no mine")
}

func tasksOf(rows ...string) (tasks []rollout.Task) {
	for _, row := range rows {
		tasks = append(tasks, sampleOf(row, "").Task)
	}
	return tasks
}

func TestCheckTriesAllAssertsInOneChecker(t *testing.T) {
	h := &fakeHost{steps: []step{right}}
	require.NoError(t, h.scorer(Config{}).check(tasksOf(programRow(1), assertsRow(1), functionRow(1), assertsRow(2))))
	require.Len(t, h.requests, 2)
	assert.True(t, h.requests[1].DryRun)
	assert.Len(t, h.requests[1].Asserts, 2)
	assert.Equal(t, 1, h.calls["open"])
	assert.Equal(t, 1400*time.Millisecond, h.commands["checker"].Time, "the timeout, and a tenth of a second for each row")
	assert.Zero(t, h.openBoxes)
}

func TestCheckRefuses(t *testing.T) {
	for _, c := range []struct {
		name, row string
		step      step
		want      string
	}{
		{"a row without tests", `{}`, right, "rows:1: the tests cannot be used: the row has no tests"},
		{"what the checker refuses", assertsRow(1), step{checkerLine: `={"Unusable": "SyntaxError"}`}, "rows:1: the tests cannot be used: SyntaxError"},
		{"tests that hang", assertsRow(1), step{checkerEnd: timesOut.replyEnd}, "rows:1: the tests cannot be used: they fail without any reply (time)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := &fakeHost{steps: []step{c.step}}
			assert.ErrorContains(t, h.scorer(Config{}).check(tasksOf(programRow(1), c.row)), c.want)
			assert.Zero(t, h.openBoxes)
		})
	}
}

func TestCheckWithoutASandboxBlamesNoRow(t *testing.T) {
	h := &fakeHost{errs: map[string]error{"open 1": errHost}}
	assert.Equal(t, blame.Outage, blame.Of(h.scorer(Config{}).check(tasksOf(assertsRow(1)))))
}

func TestSelfTest(t *testing.T) {
	h := &fakeHost{steps: []step{1: right}}
	assert.NoError(t, h.scorer(Config{}).selfTest(t.Context()))

	h = &fakeHost{steps: []step{1: exits}}
	assert.ErrorContains(t, h.scorer(Config{}).selfTest(t.Context()), "python3 does not run in a sandbox: a right reply fails (error)")

	h = &fakeHost{errs: map[string]error{"open 1": errHost}}
	assert.ErrorIs(t, h.scorer(Config{}).selfTest(t.Context()), errHost)
}

func TestAMissingPythonIsRefused(t *testing.T) {
	_, err := New(t.Context(), Config{}, python.Config{Interpreter: "/missing/python"}, sandbox.Config{Dir: t.TempDir()})
	assert.ErrorContains(t, err, "python.interpreter")
}

func TestThePythonOfAnImageNeedsNothingOfTheHost(t *testing.T) {
	py, err := chooseInterpreter(t.Context(), python.Config{Interpreter: "/missing/python"}, sandbox.Config{Command: []string{"docker"}})
	require.NoError(t, err)
	assert.Equal(t, sandbox.Spec{Image: sandbox.Image{Dir: "/app"}}, py.spec())
	assert.Equal(t, []string{"python3", "-B", "-c", "pass"}, py.command("pass", time.Second).Args)
}

func TestThePythonOfTheHostIsToldWhereItsFilesAre(t *testing.T) {
	py := interpreter{Program: "/py/bin/python", Home: "/py", Packages: []string{"/venv/site"}, Mounts: []string{"/py", "/venv/site"}}
	assert.Equal(t, sandbox.Spec{ReadOnlyMounts: py.Mounts}, py.spec())
	c := py.command("pass", time.Second)
	assert.Equal(t, []string{"/py/bin/python", "-S", "-B", "-c", "pass", "/venv/site"}, c.Args)
	assert.Subset(t, c.Env, []string{"PYTHONHOME=/py", "LD_LIBRARY_PATH=/py/lib", "PYTHONHASHSEED=0"})
}
