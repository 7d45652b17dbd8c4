package jobs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// cpuWithChildren returns the seconds of this process, and of those that it has waited for.
func cpuWithChildren(b *testing.B) (seconds float64) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		require.NoError(b, syscall.Getrusage(who, &u))
		seconds += float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
	}
	return seconds
}

// fourTurns is an environment that costs nothing.
func fourTurns(none) (env.Env, error) {
	return env.NewToolEnv(env.ToolConfig[int]{
		Name: "four",
		Open: func(_ context.Context, task rollout.Task) (int, []rollout.Message, error) {
			return 0, task.Messages, nil
		},
		Reply: func(_ context.Context, c env.Call[int], _ string) (env.Effect[int], error) {
			if c.State == 3 {
				return env.Effect[int]{Done: true, Outcome: new(1.0)}, nil
			}
			return env.Effect[int]{State: c.State + 1, Result: "Go on."}, nil
		},
	})
}

// BenchmarkPythonSearch plays whole jobs of 4,000 leaves with a built-in search, and with the same tree in Python.
func BenchmarkPythonSearch(b *testing.B) {
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "four", "", fourTurns)
	cmd.RegisterPolicy(r, "says", "", func(none) (policy.Policy, error) { return scripted.New(scripted.Say(strings.Repeat("step ", 40))), nil })
	play := func(b *testing.B, leaves int, search string) float64 {
		const allLeaves = 4000
		dir := b.TempDir()
		file := filepath.Join(dir, "job.yaml")
		require.NoError(b, os.WriteFile(filepath.Join(dir, "tasks.jsonl"), []byte(strings.Repeat(`{"prompt": "Go."}`+"\n", allLeaves/leaves)), 0o600))
		require.NoError(b, os.WriteFile(file, fmt.Appendf(nil, "{tasks: tasks.jsonl, env: four, policy: says, python: {workers: 1}, search: {%s}}", search), 0o600))
		before := cpuWithChildren(b)
		plan, err := job.Load(r, file, nil)
		require.NoError(b, err)
		sum, err := plan.Run(b.Context(), job.Options{Out: filepath.Join(dir, "run")})
		require.NoError(b, err)
		require.Equal(b, allLeaves, sum.WithScore())
		return cpuWithChildren(b) - before
	}
	const probes, levels = "path: " + methodGallery + "/math_shepherd.py, args: ", "path: testdata/searches/levels.py, args: "
	for _, c := range []struct {
		name         string
		leaves       int
		builtIn, own string
	}{
		{"vineppo", 16, "chains: 4, probes: 1", probes + "{completions: 1}"},
		{"vineppo", 160, "chains: 4, probes: 13", probes + "{completions: 13}"},
		{"spo-tree", 16, "widths: [2, 2, 2, 2]", levels + "{widths: [2, 2, 2, 2]}"},
		{"spo-tree", 160, "widths: [5, 4, 4, 2]", levels + "{widths: [5, 4, 4, 2]}"},
	} {
		b.Run(fmt.Sprint(c.name, "/", c.leaves), func(b *testing.B) {
			var builtIn, own float64
			for b.Loop() {
				builtIn += play(b, c.leaves, "kind: "+c.name+", "+c.builtIn)
				own += play(b, c.leaves, c.own)
			}
			b.ReportMetric(builtIn/float64(b.N), "built-in-cpu-s")
			b.ReportMetric(own/float64(b.N), "python-cpu-s")
			b.ReportMetric(own/builtIn, "ratio")
		})
	}
}
