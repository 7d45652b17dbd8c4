package jobs

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/testkit/slowtest"
	"focus/internal/testkit/weightstest"
	"focus/policy/tinylm"
)

// playUntil resumes a long job, calls during when it has played something, and stops it when it has played more.
func playUntil(t *testing.T, file, dir string, during func()) {
	plan, err := job.Load(cmd.Builtin(), file, nil)
	require.NoError(t, err)
	stop, turns := make(chan struct{}), make(chan int)
	var sum job.Summary
	go func() {
		defer close(turns)
		sum, err = plan.Run(t.Context(), job.Options{Out: dir, Resume: true, Stop: stop, Report: func(p rundir.Progress) {
			select {
			case turns <- int(p.Turns):
			default:
			}
		}})
	}()
	for _, then := range []func(){during, func() { close(stop) }} {
		first := <-turns
		for n := range turns {
			if n > first+20 {
				break
			}
		}
		then()
	}
	for range turns {
	}
	require.NoError(t, err)
	require.Less(t, int(sum.Groups), sum.Tasks, "the job must not end by itself")
}

func TestWeightsChangeUnderARunningJobThatThenResumes(t *testing.T) {
	slowtest.Mark(t)
	next := weightstest.Changed(t, tinylm.Bundled(), 101, 0)
	scorer, err := tinylm.NewPolicy(tinylm.PolicyConfig{Model: next})
	require.NoError(t, err)
	defer func() { assert.NoError(t, scorer.Close()) }()
	for _, c := range []struct{ name, policy string }{
		{"embedded", "tinylm"},
		{"focus serve", "{kind: server, url: '" + served(t) + "', tokenizer: " + next + "}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			// The test stops the job. No machine may come to its last task first.
			file, dir := jobFile(t, "{tasks: {count: 5000, epochs: 20}, env: countdown, search: {kind: group, size: 2}, run: {concurrency: 2}, policy: "+c.policy+"}"), newDir(t)
			playUntil(t, file, dir, func() {
				code, _, errs := focus(t, "weights", file, filepath.Join(next, "typo"), "--version", "v2", "--out", dir)
				assert.Equal(t, cmd.ExitRefused, code)
				assert.Contains(t, errs, "no such folder")
				code, _, errs = focus(t, "weights", file, next, "--version", "v2", "--out", dir)
				assert.Equal(t, cmd.ExitDone, code, errs)
			})
			before := confirmedRows(t, dir, scorer)
			playUntil(t, file, dir, func() {})
			after := confirmedRows(t, dir, scorer)
			assert.Positive(t, before["old"])
			assert.Positive(t, before["v2"])
			assert.Equal(t, before["old"], after["old"])
			assert.Greater(t, after["v2"], before["v2"])
		})
	}
}

// confirmedRows counts rows by the version of their last reply, and scores those of v2 again.
func confirmedRows(t *testing.T, dir string, v2 *tinylm.Policy) map[string]int {
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	counts := map[string]int{}
	for s, err := range run.Samples() {
		require.NoError(t, err)
		last := s.Spans[len(s.Spans)-1]
		if strings.HasPrefix(string(last.Version), "tinylm") {
			counts["old"]++
			continue
		}
		counts[string(last.Version)]++
		want, err := v2.Engine().Score(t.Context(), s.TokenIDs)
		require.NoError(t, err)
		require.InDeltaSlice(t, want[last.Start:], s.Logprobs[last.Start:], 1e-5)
	}
	return counts
}
