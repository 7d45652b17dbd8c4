package terminal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/rollout"
)

func TestTheTestsScoreAnAttempt(t *testing.T) {
	for _, c := range []struct {
		name, row, command string
		want               *float64
		cause              string
	}{
		{name: "solved", row: needsFile, command: "touch done", want: new(1.0)},
		{name: "not solved", row: needsFile, command: "true", want: new(0.0)},
		{name: "no tests", row: noTests, command: "true"},
		{
			name: "solved, and the disk filled", row: needsFile, command: "touch done; for f in a b c; do head -c 900000 /dev/zero >$f; done",
			want: new(0.0), cause: causeEnded,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := opened(t, Config{}, t.TempDir())
			e.job.Rewards = true
			e.runner.Base.Disk = 1 << 20
			a, err := e.openAttempt(t.Context(), taskOf(c.row), nil, nil)
			require.NoError(t, err)
			defer a.Box.Close()
			_, _ = a.Box.Shell(t.Context(), c.command, time.Minute, 0) // Verify must notice an end by itself
			tr, err := a.Verify(t.Context())
			require.NoError(t, err)
			assert.True(t, tr.Done)
			assert.Equal(t, c.want, tr.Outcome)
			if c.cause != "" {
				assert.Equal(t, c.cause, tr.Failure.Cause)
			}
		})
	}
}

func TestASandboxThatIsGoneGivesNoScore(t *testing.T) {
	e := opened(t, Config{}, t.TempDir())
	a, err := e.openAttempt(t.Context(), taskOf(needsFile), nil, nil)
	require.NoError(t, err)
	a.Box.Close()
	_, err = a.Verify(t.Context())
	assert.Error(t, err)

	p := begin(nil, t, e, needsFile)
	p.Workspace.(*workspace).box.Close()
	_, tr, err := e.Step(t.Context(), p.Session, rollout.Text{})
	assert.Error(t, err)
	assert.Nil(t, tr)
}

func TestCheckSolution(t *testing.T) {
	e := opened(t, Config{}, t.TempDir())
	right := taskOf(`{"test": "test -f done", "solution": "touch done"}`)
	found, err := e.Abilities().CheckSolution(t.Context(), right)
	require.NoError(t, err)
	assert.True(t, found)
	assert.Equal(t, "touch done", e.solution(right))

	_, err = e.Abilities().CheckSolution(t.Context(), taskOf(`{"test": "test -f done", "solution": "true"}`))
	assert.Equal(t, blame.Refused, blame.Of(err))
}
