package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/adviser"
	"focus/internal/batch/foldcheck"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// warningRun returns a run that only warns, and the texts that a terminal has shown.
func warningRun(t *testing.T, set ...string) (*running, *[]string) {
	t.Helper()
	l, err := parsed(t, set...).Open(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	l.Plan.Warnings = notice.New(l.Plan.Config.Warnings)
	var shown []string
	l.Plan.Warnings.ShowWith(func(w notice.Warning) { shown = append(shown, w.Text) })
	return &running{live: l}, &shown
}

// counted returns the progress after a minute, with so many truncated replies and ends at max_steps.
func counted(finished, inFlight, cut, atMaxSteps int) (p rundir.Progress) {
	p.Elapsed = 60
	p.Finished, p.Scored = finished, finished
	p.InFlight = int64(inFlight)
	p.Cut = cut
	p.Limits.Ended = map[rollout.StopReason]int{rollout.StopMaxSteps: atMaxSteps}
	return p
}

func requireStarts(t *testing.T, texts []string, starts ...string) {
	t.Helper()
	require.Len(t, texts, len(starts), texts)
	for i, start := range starts {
		require.Regexp(t, "^"+start, texts[i])
	}
}

func TestALongRunWarnsEarlyAndEndsWithItsFinalCounts(t *testing.T) {
	r, shown := warningRun(t)
	r.warnOfCounts(counted(50, 50, 40, 0), adviser.Going)
	r.warnOfCounts(counted(100, 50, 45, 0), adviser.Refreshing)
	requireStarts(t, r.live.Plan.Warnings.Texts(), "so far, 45 of 100")
	r.warnOfCounts(counted(1000, 0, 50, 0), adviser.Complete)
	requireStarts(t, *shown, "so far, 40 of 50", "50 of 1000")
	requireStarts(t, r.live.Plan.Warnings.Texts(), "50 of 1000")
}

func TestWhichLossesGetAWarning(t *testing.T) {
	young := counted(100, 0, 100, 0)
	young.Elapsed = 9
	const ownLimit = "agent.max_steps=7"
	for name, c := range map[string]struct {
		set  []string
		now  rundir.Progress
		at   adviser.Stage
		want []string
	}{
		"a tenth":                       {now: counted(240, 0, 24, 24), at: adviser.Complete},
		"the largest is first":          {now: counted(240, 0, 25, 58), at: adviser.Complete, want: []string{"58 of 240", "25 of 240"}},
		"in either order":               {now: counted(240, 0, 58, 25), at: adviser.Complete, want: []string{"58 of 240", "25 of 240"}},
		"quick failures end first":      {now: counted(24, 216, 24, 0)},
		"an unlucky first batch":        {now: counted(32, 0, 8, 0)},
		"a short run waits for its end": {now: young},
		"but not if that stops it":      {set: []string{"warnings.reply-cut=error"}, now: young, want: []string{"so far, 100 of 100"}},
		"a stopped run is not final":    {now: young, at: adviser.Stopped, want: []string{"so far, 100 of 100"}},
		"a chosen limit ends half":      {set: []string{ownLimit}, now: counted(240, 0, 2, 120), at: adviser.Complete},
		"it ends more":                  {set: []string{ownLimit}, now: counted(240, 0, 2, 121), at: adviser.Complete, want: []string{"121 of 240"}},
		"it is before a smaller loss":   {set: []string{ownLimit}, now: counted(240, 0, 25, 58), at: adviser.Complete, want: []string{"58 of 240", "25 of 240"}},
		"half does not stop the job":    {set: []string{"warnings.limit-reached=error"}, now: counted(240, 0, 0, 120), at: adviser.Complete},
	} {
		t.Run(name, func(t *testing.T) {
			r, shown := warningRun(t, append([]string{"agent.max_steps=500"}, c.set...)...)
			r.warnOfCounts(c.now, c.at)
			requireStarts(t, *shown, c.want...)
		})
	}
}

func TestAWarningThatIsAnErrorWaitsForNoMargin(t *testing.T) {
	oneDiscarded := tally.Notes{Count: 100, Faults: map[foldcheck.Fault]int{foldcheck.Empty: 1}, Discarded: 1}
	for code, change := range map[string]func(*rundir.Progress){
		"reply-cut":     func(p *rundir.Progress) { p.Cut = 3 },
		"no-reward":     func(p *rundir.Progress) { p.Unscored = map[rollout.StopReason]int{rollout.StopMaxSteps: 3} },
		"fold-cut":      func(p *rundir.Progress) { p.CutInFold = 1 },
		"fold-bad":      func(p *rundir.Progress) { p.Notes = oneDiscarded },
		"picture-token": func(p *rundir.Progress) { p.Stops = map[rollout.StopReason]int{rollout.StopPictureToken: 1} },
	} {
		now := counted(20, 200, 0, 0)
		change(&now)
		for value, warnings := range map[string]int{"show": 0, "error": 1} {
			r, shown := warningRun(t, "warnings."+code+"="+value)
			r.warnOfCounts(now, adviser.Going)
			require.Len(t, *shown, warnings, "%s: %s", code, value)
		}
	}
	r, shown := warningRun(t, "warnings.reply-cut=error")
	r.warnOfCounts(counted(20, 200, 2, 0), adviser.Going)
	r.warnOfCounts(counted(19, 200, 19, 0), adviser.Going)
	require.Empty(t, *shown, "a tenth, or too few rollouts")
}

func TestAFullContextReplacesTheWarningOfAConstantRewardOnlyIfItGetsItsOwn(t *testing.T) {
	full := func(finished, atFullContext int) rundir.Progress {
		p := counted(finished, 0, 0, 0)
		p.Limits.Ended[rollout.StopContextFull] = atFullContext
		return p
	}
	for finished, want := range map[int]string{64: "64 of 64 rollouts ended at the limit context_full", 1000: "the environment gave 0"} {
		r, shown := warningRun(t)
		for range 8 {
			r.constantRewards.Add(rollout.Task{}, &adviser.Report{Count: full(8, 8).Tally, FirstValues: []adviser.RewardValues{{Rollouts: 8, OfEnv: true}}})
		}
		r.Evaluates = true // it then needs no files
		r.outageWait = new(blame.OutageWait)
		r.warn(full(finished, 64), adviser.Complete)
		requireStarts(t, *shown, want)
	}
}

func TestAResumedRunDropsAnEarlyWarningThatNoLongerHolds(t *testing.T) {
	r, _ := warningRun(t)
	kept := keptWarnings{earlier: []notice.Warning{{Code: notice.ReplyCut, Text: "so far, 20 of 20"}}}
	r.warnOfCounts(counted(500, 0, 20, 0), adviser.Stopped)
	require.Len(t, kept.merge(t.Context(), r.live.Plan), 1)
	r.warnOfCounts(counted(1000, 0, 20, 0), adviser.Complete)
	require.Empty(t, kept.merge(t.Context(), r.live.Plan))
}
