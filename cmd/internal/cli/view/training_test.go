package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

func TestCurvesByStepLeaveOutWhatWasRolledBack(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 2})
	for _, s := range []struct {
		life             int
		version          rollout.PolicyVersion
		length, rollouts float64
	}{{0, "v1", 0, 4}, {0, "b", 900, 4}, {0, "c", 900, 4}, {1, "b", 20, 3}, {1, "b", 60, 1}, {2, "<c>", 60, 4}} {
		step := rundir.Step{Life: s.life, Version: s.version, Metrics: map[string]float64{"length/mean": s.length, "rollouts": s.rollouts}}
		require.NoError(t, step.AppendTo(dir, 0))
	}
	s := serve(t, Config{Runs: []string{dir}})
	_, page := get(t, s, "/01234567/")
	require.Regexp(t, `(?s)Length by step <span>last <b>60<.*>60<.*>40<.*>20<.*>0<.*"0.0,64.0 150.0,32.0 300.0,0.0".*step 3, version &lt;c&gt;: 60`, page)
	// These steps name no trees, as those of older runs, so the curve leads to a version.
	require.Contains(t, page, "q=version%3Av1&amp;")
	require.NotContains(t, page, "step-of")
	for _, c := range []struct{ query, want string }{
		{"version:v1", ">2 rollouts<"},
		{"version:v", ">0 rollouts<"},
		{"step:1", ">0 rollouts<"},
	} {
		t.Run(c.query, func(t *testing.T) {
			_, page := get(t, s, "/01234567/?show=rollouts&q="+c.query)
			require.Contains(t, page, c.want)
		})
	}
}

func TestTheRewardSaysIfItDiffersFromThatOfTheBatches(t *testing.T) {
	for _, c := range []struct {
		name    string
		trained float64
		want    string
	}{
		{"the same", 0.75, ""},
		{"another", 0.5, "with dropped groups"},
	} {
		t.Run(c.name, func(t *testing.T) {
			metrics := map[string]float64{"reward/mean": c.trained, "reward/mean_with_dropped": 0.75}
			steps := []rundir.Step{{Number: 1, Metrics: metrics}, {Number: 2, Metrics: metrics}}
			require.Equal(t, c.want, byStep(rundir.Training{Steps: steps})[0].Note)
		})
	}
}

func TestAxesHaveRoundNumbers(t *testing.T) {
	for _, c := range []struct {
		low, high float64
		want      []string
	}{
		{0.31, 0.78, []string{"0.8", "0.6", "0.4", "0.2"}},
		{-0.39, -0.222, []string{"−0.2", "−0.3", "−0.4"}},
		{-1, 1, []string{"1", "0", "−1"}},
		{0, 0, []string{"1", "0.5", "0"}},
		{512, 512, []string{"600", "400", "200", "0"}},
		{1.1e6, 1.3e6, []string{"1300000", "1200000", "1100000"}},
	} {
		require.Equal(t, c.want, draw("", "", []point{{0, c.low}, {1, c.high}}).Ys, "from %v to %v", c.low, c.high)
	}
}

func TestALongCurveLeadsToRangesOfSteps(t *testing.T) {
	var training rundir.Training
	for n := range 1000 {
		training.Steps = append(training.Steps, rundir.Step{Number: n + 1, Taken: []rollout.TreeID{"a"}, Metrics: map[string]float64{"length/mean": 1}})
	}
	all := byStep(training)[0].Strips
	require.Len(t, all, maxStrips)
	require.Equal(t, "step:>=991 step:<=1000", all[maxStrips-1].Query)
	_, err := dataset.ParseQuery(all[0].Query)
	require.NoError(t, err)
}

func TestEvaluationsGetTheStepsThatTrainedTheirWeights(t *testing.T) {
	dir := t.TempDir()
	// The trainer takes three steps, goes back to the checkpoint after the first, and takes one more.
	for _, s := range []rundir.Step{
		{Version: "0", Taken: []rollout.TreeID{"a"}},
		{Updates: 1, Version: "1", Taken: []rollout.TreeID{"b"}},
		{Updates: 2, Version: "2", Taken: []rollout.TreeID{"c"}},
		{Life: 1, Version: "1", Taken: []rollout.TreeID{"d"}, After: "a"},
	} {
		require.NoError(t, s.AppendTo(dir, 0))
	}
	for _, e := range []rundir.Evaluation{
		{Tasks: "at the start", Version: "0"},
		{Tasks: "between a batch and its update", Version: "0", After: "a"},
		{Tasks: "at the checkpoint", Updates: 1, Version: "1", After: "a"},
		{Tasks: "rolled back", Updates: 2, Version: "2", After: "b"},
		{Tasks: "at the end", Life: 1, Updates: 1, Version: "2", After: "d"},
		{Tasks: "in a new process", Life: 2, Version: "2"},
	} {
		require.NoError(t, e.AppendTo(dir, 0))
	}
	steps, err := rundir.ReadTraining(dir, rundir.Training{})
	require.NoError(t, err)
	all, err := rundir.ReadEvaluations(dir, steps)
	require.NoError(t, err)
	got := map[string]int{}
	for _, e := range all {
		got[e.Tasks] = e.Step
	}
	require.Equal(t, map[string]int{"at the start": 0, "between a batch and its update": 0, "at the checkpoint": 1, "at the end": 2, "in a new process": 2}, got)
}
