package cmd

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/run/tally"
	"focus/dataset"
)

// After a second Ctrl-C the counters have more rollouts than the files.
func TestTheSummaryOfAStoppedRunSaysWhatTheFilesHave(t *testing.T) {
	s := job.Summary{Progress: rundir.Progress{Dropped: 36, Tally: tally.Tally{Finished: 616}}, Stopped: true, Verified: dataset.Report{RunID: "a", Rollouts: 328}}
	var b bytes.Buffer
	require.NoError(t, printSummary(&b, s, false))
	require.Contains(t, b.String(), "the files have 328 of the 616 rollouts that are counted above")

	require.NotContains(t, b.String(), "interrupted")
	s.Replies.Resent = 3
	s.Dropped = 0
	b.Reset()
	require.NoError(t, printSummary(&b, s, false))
	require.Contains(t, b.String(), "early; the groups that are written are complete")
	require.Contains(t, b.String(), "interrupted 3 replies were not complete")
}

func TestTheSummaryLeadsWithTheResult(t *testing.T) {
	s := job.Summary{Written: rundir.Written{Groups: 2, Flat: 1}, Progress: rundir.Progress{Tally: tally.Tally{Finished: 4, Scored: 4, Solved: 3, Reward: 3}}}
	var b bytes.Buffer
	require.NoError(t, printSummary(&b, s, false))
	require.Regexp(t, `^reward +mean 0.750;.*\nrollouts +4 in 2 groups.*\ngroups +1 of 2 with zero variance`, b.String())
}

func TestTheSummaryNamesTheBoundAndItsKey(t *testing.T) {
	var spent tally.Spent
	spent.Add(tally.Moment{Servers: 8, Unwritten: true}, 3*time.Second)
	spent.Add(tally.Moment{Servers: 8}, time.Second)
	s := job.Summary{Bound: spent.Bound(tally.Parts{})}
	s.Elapsed = 4
	var text, asJSON bytes.Buffer
	require.NoError(t, errors.Join(printSummary(&text, s, false), printSummary(&asJSON, s, true)))
	require.NotContains(t, text.String(), "bounded by", "a short run gets no advice on speed")
	s.Elapsed = 30
	require.NoError(t, printSummary(&text, s, false))
	require.Contains(t, text.String(), "bounded by  focus: groups waited to be written for 75 % of the time; put `output.dir` on a faster disk, or use less `output.compression`\n")
	require.Equal(t, `["focus","output.dir",0.75]`, gjson.Get(asJSON.String(), "bound.[by,key,share]").Raw)
}
