package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/engine/foldcheck"
	"focus/cmd/internal/engine/tally"
	"focus/cmd/internal/job/rundir"
	"focus/rollout"
)

func TestAJobNamesTheLimitThatEndedAFold(t *testing.T) {
	for _, c := range []struct {
		name   string
		end    rollout.State
		advice string
	}{
		{"the notes were cut", rollout.State{Stop: rollout.StopFoldFailed, Truncated: true}, "Raise context.max_reply_tokens"},
		{"the notes fill the window", rollout.State{Stop: rollout.StopFoldStuck, Compactions: 1}, "What stays after the fold"},
		{"the model wrote no notes", rollout.State{Stop: rollout.StopFoldFailed}, ""},
		{"a full window, no fold", rollout.State{Stop: rollout.StopContextFull, Truncated: true}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			var count tally.Counters
			count.Rollout(rollout.State{Stop: rollout.StopAnswered}, nil)
			count.Rollout(c.end, nil)
			text := foldWarning(rundir.Progress{Tally: new(tally.Totals).End(&count)})
			if c.advice == "" {
				require.Empty(t, text)
			} else {
				require.Contains(t, text, "a limit ended 1 of 2 rollouts at a fold. "+c.advice)
			}
		})
	}
}

func TestAFewBadFoldsGiveNoWarning(t *testing.T) {
	for name, c := range map[string]struct {
		folds, bad, ended int
		running, warns    bool
	}{
		"a tenth":                  {folds: 100, bad: 10},
		"more":                     {folds: 100, bad: 11, running: true, warns: true},
		"too early":                {folds: 19, bad: 19, running: true},
		"one rollout of ten ends":  {folds: 100, bad: 1, ended: 1},
		"two end":                  {folds: 100, bad: 2, ended: 2, warns: true},
		"a limit has ended others": {folds: 100, bad: 1, ended: 5},
	} {
		var p rundir.Progress
		p.Finished = 10
		p.Stops = map[rollout.StopReason]int{rollout.StopFoldFailed: c.ended}
		p.Notes = tally.Notes{Count: c.folds, Faults: map[foldcheck.Fault]int{foldcheck.Empty: c.bad}}
		if c.running {
			p.InFlight = 1
		}
		require.Equal(t, c.warns, Sources{}.badFoldWarning(p) != "", name)
	}
}
