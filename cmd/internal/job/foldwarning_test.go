package job

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/batch/foldcheck"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/rollout"
)

func TestAJobNamesTheLimitThatEndedAFold(t *testing.T) {
	summarize, err := contexts.NewSummarize(contexts.SummarizeConfig{})
	require.NoError(t, err)
	cutNotes := rollout.State{Stop: rollout.StopFoldFailed, Truncated: true}
	stuck := rollout.State{Stop: rollout.StopFoldStuck, Compactions: 1}
	for _, c := range []struct {
		name            string
		manager         contexts.Manager
		end             rollout.State
		budget, sampled int
		advice          string
	}{
		{name: "the notes were cut", manager: summarize, end: cutNotes, advice: "Raise context.max_reply_tokens"},
		{name: "the budget has room", manager: summarize, end: cutNotes, budget: 100, sampled: 49, advice: "Raise context.max_reply_tokens"},
		{name: "the budget is used", manager: summarize, end: cutNotes, budget: 100, sampled: 50, advice: "Raise agent.max_rollout_tokens (now 100)"},
		{name: "a result fills the window", manager: summarize, end: stuck, advice: "env.limits.result_bytes"},
		{name: "kept messages fill it", manager: &contexts.KeepRecent{Keep: 4}, end: stuck, advice: "lower context.keep"},
		{name: "the model wrote no notes", manager: summarize, end: rollout.State{Stop: rollout.StopFoldFailed}},
		{name: "a full window, no fold", manager: summarize, end: rollout.State{Stop: rollout.StopContextFull, Truncated: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var count tally.Counters
			count.Rollout(rollout.State{Stop: rollout.StopAnswered}, nil)
			count.Rollout(c.end, nil)
			counts := new(tally.Totals).End(&count)
			counts.Limits.SampledAtFold = c.sampled
			s := Source{Plan: parsed(t)}
			s.Plan.Config.Agent.MaxRolloutTokens = c.budget
			s.agent.Context = c.manager
			l := s.foldLoss(&counts.Ends)
			require.Equal(t, c.advice != "", l.Matters())
			if c.advice != "" {
				require.Regexp(t, `^a limit ended 1 of 2 rollouts at a fold\. [^.]*`+regexp.QuoteMeta(c.advice)+"$", l.Text)
			}
		})
	}
}

func TestAFewBadFoldsGiveNoWarning(t *testing.T) {
	for name, c := range map[string]struct {
		bad, ended int
		advice     string
	}{
		"a tenth":                  {bad: 10},
		"more":                     {bad: 11, advice: "Change how"},
		"one rollout of ten ends":  {bad: 1, ended: 1},
		"two end":                  {bad: 2, ended: 2, advice: "raise agent.max_fold_failures"},
		"a limit has ended others": {bad: 1, ended: 5},
	} {
		var p rundir.Progress
		p.Finished = 10
		p.Stops = map[rollout.StopReason]int{rollout.StopFoldFailed: c.ended}
		p.Notes = tally.Notes{Count: 100, Faults: map[foldcheck.Fault]int{foldcheck.Empty: c.bad}}
		l := Sources{{Plan: &Plan{Config: Config{Agent: Agent{MaxFoldFailures: 1}}}}}.badFoldLoss(&p.Folding, &p.Ends)
		require.Equal(t, c.advice != "", l.Matters(), name)
		require.Contains(t, l.Text, c.advice, name)
	}
}
