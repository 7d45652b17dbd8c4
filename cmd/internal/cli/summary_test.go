package cli

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// After a second Ctrl-C the counters have more rollouts than the files.
func TestTheSummaryOfAStoppedRunSaysWhatTheFilesHave(t *testing.T) {
	s := job.Summary{Dropped: 36, Finished: 616, Stopped: true, Verified: dataset.Report{RunID: "a", Rollouts: 328}}
	var b bytes.Buffer
	require.NoError(t, PrintSummary(&b, s, false))
	require.Contains(t, b.String(), "the files have 328 of the 616 rollouts that are counted above")

	require.NotContains(t, b.String(), "interrupted")
	s.Replies.Resent = 3
	s.Dropped = 0
	b.Reset()
	require.NoError(t, PrintSummary(&b, s, false))
	require.Contains(t, b.String(), "early; the groups that are written are complete")
	require.Contains(t, b.String(), "interrupted 3 replies were not complete")
}

func TestTheSummaryLeadsWithTheResult(t *testing.T) {
	s := job.Summary{Groups: 2, Flat: 1, Finished: 4, Scored: 4, Solved: 3, Reward: 3}
	var b bytes.Buffer
	require.NoError(t, PrintSummary(&b, s, false))
	require.Regexp(t, `^reward +mean 0.750;.*\nrollouts +4 in 2 groups.*\ngroups +1 of 2 with zero variance`, b.String())
}

func TestTheSummaryCountsReplayedCalls(t *testing.T) {
	s := job.Summary{ReplayedCalls: 7}
	var text, asJSON bytes.Buffer
	require.NoError(t, PrintSummary(&text, s, false))
	require.Regexp(t, `\nreplayed +7 calls, `, text.String())
	require.NoError(t, PrintSummary(&asJSON, s, true))
	require.EqualValues(t, 7, gjson.Get(asJSON.String(), "replayed_calls").Int())
}

func TestTheSummaryNamesTheBoundAndItsKey(t *testing.T) {
	var spent tally.Spent
	spent.Add(tally.Moment{Unwritten: true}, 3*time.Second)
	spent.Add(tally.Moment{}, time.Second)
	var s job.Summary
	s.Seconds = tally.Account{Rollouts: 2, Mean: rollout.Seconds{Server: 0.5, Reward: 1.5, Focus: 0.001}, Slowest: rollout.Seconds{Server: 3, Queue: 1}}
	s.Bound = spent.Bound(tally.Parts{}, s.Seconds)
	s.Elapsed = 4
	var text, asJSON bytes.Buffer
	require.NoError(t, errors.Join(PrintSummary(&text, s, false), PrintSummary(&asJSON, s, true)))
	require.NotContains(t, text.String(), "bounded by", "a short run gets no advice on speed")
	require.Contains(t, text.String(), "mean time   2.00 s: reward 75 %, server 25 %\nslowest     4.00 s: server 75 %, queue 25 %\n")
	s.Elapsed = 10
	require.NoError(t, PrintSummary(&text, s, false))
	require.Contains(t, text.String(), "bounded by  focus: groups waited to be written for 75 % of the time; the writer needs a free core: give it one, or use less `output.compression`\n")
	require.Equal(t, `["focus","output.compression",0.75]`, gjson.Get(asJSON.String(), "bound.[by,key,share]").Raw)
}

func TestTheSummaryCountsAsTruncatedWhatInspectDoes(t *testing.T) {
	// The rollouts use up their steps, or answer at once, or answer after a truncated call.
	const call = `<tool_call>{"name": "calculator", "arguments": {"expression": "1+1`
	replies := textFile(t, "replies.yaml", fmt.Sprintf(`[{turns: [[%q, %q, "2"], [%[1]q, "2"]]}]`, call+`"}}</tool_call>`, call+strings.Repeat("+1", 99)))
	file := jobFile(t, "{env: calculator, tasks: {count: 4}, agent: {max_steps: 2, max_tokens: 120}, policy: {kind: scripted, path: "+replies+"}}")
	dir := newDir(t)
	sum := ran(t, file, "--out", dir)
	require.Greater(t, sum.Truncated, max(sum.Cut, sum.Stops[rollout.StopMaxSteps]), "%+v", sum.Tally)
	want := fmt.Sprintf(`truncated +%d of %d rollouts`, sum.Truncated, sum.Finished)
	require.Regexp(t, want, allPrinted(t, "inspect", dir))
	require.Regexp(t, want, allPrinted(t, "run", file, "--out", dir, "--resume"))
}

func TestTheSummaryExplainsItsCounts(t *testing.T) {
	var s job.Summary
	s.Tally = tally.Tally{
		Finished: 2, Turns: 8, TaskTurns: 6, Folds: tally.Folds{Count: 2},
		Stops:   map[rollout.StopReason]int{rollout.StopMaxSteps: 1, rollout.StopAnswered: 1},
		Gateway: map[string]int{"rows": 2, "turns.same": 4, "tokens.trained": 30, "tokens.after_call": 5},
	}
	s.Rewrites = 3
	s.KeepsHistory = true
	var b bytes.Buffer
	require.NoError(t, PrintSummary(&b, s, false))
	require.Contains(t, b.String(), "8 sampled in all; a rollout has 3.00 on average, not counting its folds")
	require.Contains(t, b.String(), "truncated   1 of 2 rollouts", "an earlier release has stored only the stops")
	require.Contains(t, b.String(), "turns: 4 after an unchanged reply\n")
	require.Contains(t, b.String(), "tokens: 30 trained, 5 dropped after a tool call\n")
	require.NotContains(t, b.String(), "rewrites")
}
