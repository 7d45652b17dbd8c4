package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/internal/batch/rundir"
)

func TestEachWorkerHasALine(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 2})
	require.NoError(t, viewtest.Measure(dir, rundir.Progress{Elapsed: 99, Workers: []rundir.Worker{
		{Name: "node1", State: "lost", Groups: 3, Rollouts: 24, Tokens: 512},
		{Name: "<b>", State: "refused", Reason: "no module <sympy>"},
	}}))
	s := serve(t, Config{Runs: []string{dir}})
	_, page := get(t, s, "/01234567/")
	assert.Regexp(t, `>node1<.*>lost<.*>3<.*>24<.*>512<.*>&lt;b&gt;<.*>refused: no module &lt;sympy&gt;<`, page)
	assert.Contains(t, page, "1 worker could not run the job")
	assert.NotContains(t, page, "No worker is up")
	_, metrics := get(t, s, "/metrics")
	assert.Regexp(t, `focus_workers\{.*state="lost"\} 1\n`, metrics)

	running := *whole(t, s, 0)
	running.Running = true
	assert.Contains(t, running.alarms(nil, time.Time{}), alarm{Text: "No worker is up; start one with focus work"})
}
