package cmd

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/job"
	"focus/internal/rundir"
	"focus/internal/tally"
)

// After a second Ctrl-C the counters have more rollouts than the files.
func TestTheSummaryOfAStoppedRunSaysWhatTheFilesHave(t *testing.T) {
	s := job.Summary{Progress: rundir.Progress{Dropped: 36, Tally: tally.Tally{Finished: 616}}, Stopped: true, Verified: dataset.Report{RunID: "a", Rollouts: 328}}
	var b bytes.Buffer
	require.NoError(t, printSummary(&b, s, false))
	require.Contains(t, b.String(), "the files have 328 of the 616 rollouts that are counted above")

	require.NotContains(t, b.String(), "cut off")
	s.Replies.Resent = 3
	s.Dropped = 0
	b.Reset()
	require.NoError(t, printSummary(&b, s, false))
	require.Contains(t, b.String(), "early; the groups that are written are complete")
	require.Contains(t, b.String(), "cut off     3 replies were not complete")
}
