package cli

import (
	"time"

	"focus/internal/batch/rundir"
	"focus/internal/host/account"
)

// worthTuning is the shortest run that gets advice on speed. In a shorter one, the start and the last rollouts
// take much of the time, so its bottleneck says little about a long run.
const worthTuning = 10 * time.Second

// summaryLine is a line of a summary.
type summaryLine struct{ name, text string }

// timeLines say where the time of a run went, and what bounded it.
func timeLines(p rundir.Progress) (lines []summaryLine) {
	if a := p.Seconds; a.Slowest.Total() > 0 {
		lines = append(lines, summaryLine{"mean time", account.Describe(a.Mean)}, summaryLine{"slowest", account.Describe(a.Slowest)})
	}
	if p.Bound.By != "" && p.Elapsed >= worthTuning.Seconds() {
		lines = append(lines, summaryLine{"bounded by", p.Bound.String()})
	}
	return lines
}
