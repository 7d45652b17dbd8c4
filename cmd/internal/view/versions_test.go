package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/view/viewtest"
	"focus/internal/rundir"
	"focus/rollout"
)

func TestCurvesByVersionLeaveOutWhatWasRolledBack(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 2})
	for _, s := range []struct {
		life             int
		version          rollout.PolicyVersion
		length, rollouts float64
	}{{0, "a", 0, 4}, {0, "b", 900, 4}, {0, "c", 900, 4}, {1, "b", 20, 3}, {1, "b", 60, 1}, {2, "<c>", 60, 4}} {
		step := rundir.Step{Life: s.life, Version: s.version, Metrics: map[string]float64{"length/mean": s.length, "rollouts": s.rollouts}}
		require.NoError(t, step.AppendTo(dir, 0))
	}
	_, page := get(t, serve(t, Config{Runs: []string{dir}}), "/01234567/")
	require.Regexp(t, `(?s)Length by version <b>30<.*"0.0,62.0 150.0,32.0 300.0,2.0".*>a<.*>&lt;c&gt;<`, page)
}
