package codetests

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/env/reward"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func TestARefusalUnderLandlockIsInTheRow(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.NeedLandlock(t)
	var said strings.Builder
	r, err := newReward(t.Context(), Config{}, python.Config{}, Sandbox{Dir: t.TempDir(), Notice: &said}, func(ctx context.Context, c Sandbox) (*sandbox.Host, error) {
		return sandbox.NewLandlock(ctx, c, sandbox.LandlockOptions{})
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, r.Close()) }()
	const (
		serves      = "import socket; socket.socket().bind(('127.0.0.1', 0))\n"
		triesServer = "try:\n    " + serves + "except OSError: pass\n"
		function    = "def f(): return 1\n"
		asserts     = "assert f() == 1\n"
		program     = "print(1)\n"
		cases       = `{"inputs": [""], "outputs": ["1"]}`
		refusedZero = `{"passed": 0, "tests": 1, "failed": "error", "refused": "a server on a port"}`
	)
	for _, c := range []struct {
		name  string
		row   map[string]string
		reply string
		// want is the column info of a score, or else failure is a part of the reason why there is none.
		want, failure string
	}{
		{name: "only the reply needs it", row: map[string]string{"test": asserts, "solution": function}, reply: serves + function, want: refusedZero},
		{name: "the reply ends after it", row: map[string]string{"test": asserts, "solution": function}, reply: triesServer + "import os; os._exit(0)", want: refusedZero},
		{name: "the reply does without it", row: map[string]string{"test": asserts}, reply: triesServer + function, want: extraOf(1, 1, "")},
		{name: "the reference needs it", row: map[string]string{"test": asserts, "solution": serves + function}, reply: serves + function, failure: "the reference solution needed"},
		{name: "the tests need it", row: map[string]string{"test": asserts + serves, "solution": function}, reply: function, failure: "the reference solution needed"},
		{name: "the tests of a canonical solution need it", row: map[string]string{"test": asserts + serves, "canonical_solution": function}, reply: "def f(): pass", failure: "the reference solution needed"},
		{name: "no reference tells who needs it", row: map[string]string{"test": asserts + serves}, reply: function, failure: "the reply or the tests needed"},
		{name: "plain asserts cannot need it", row: map[string]string{"test": asserts}, reply: serves + function, want: refusedZero},
		{name: "cases cannot need it", row: map[string]string{"input_output": cases}, reply: serves + program, want: refusedZero},
		{name: "the reference of cases does without it", row: map[string]string{"input_output": cases, "solution": program}, reply: serves + program, want: refusedZero},
		{name: "the reference of cases needs it", row: map[string]string{"input_output": cases, "solution": serves + program}, reply: serves + program, failure: "the reference solution needed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			score := r.Score(t.Context(), []reward.Sample{sampleOf(rowOf(c.row), c.reply)})[0]
			if c.failure == "" {
				require.Nil(t, score.Failure)
				assert.JSONEq(t, c.want, string(score.Extra))
				return
			}
			require.NotNil(t, score.Failure, string(score.Extra))
			assert.Equal(t, reward.CauseNoTruth, score.Failure.Cause)
			assert.Contains(t, score.Failure.Detail, c.failure)
			assert.Contains(t, score.Failure.Detail, "a server on a port")
		})
	}
	assert.Equal(t, 1, strings.Count(said.String(), `a reply has failed after Landlock refused it "a server on a port"`), said.String())
}
