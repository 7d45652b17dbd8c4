package wholejobs

import (
	"fmt"
	"strings"

	"focus/cmd/internal/cli/bench"
	"focus/cmd/internal/cli/bench/measure"
)

// Text returns the report for a person.
func (r Report) Text() string {
	var b strings.Builder
	if len(r.Jobs) > 0 {
		fmt.Fprintf(&b, "Whole jobs at scale %g: median of %d (min … max). Tokenizer: %s. %s\n\n", r.Scale, r.Repeats, r.Tokenizer, r.Processor)
	}
	for _, job := range r.Jobs {
		job.text(&b)
		b.WriteString("\n")
	}
	return b.String() + r.Notes.Text()
}

func (r Result) text(b *strings.Builder) {
	ours := r.Players[0]
	fmt.Fprintf(b, "%s: %d rollouts, %d turns, %d tokens generated, %d in the rows\n", r.Name, ours.Rollouts, ours.Turns, ours.Generated, ours.Stored)
	var table measure.Table
	table.Add("", "tasks", "tokens/CPU s", "turns/CPU s", "peak MB", "bytes/token")
	for _, s := range r.Players {
		size := cell(s.RowBytes, 1)
		if s.LogBytes.Median > 0 {
			size += fmt.Sprintf(" + %.1f of log", s.LogBytes.Median)
		}
		table.Add(s.Name, fmt.Sprint(s.Tasks), cell(s.TokenRate, 0), cell(s.TurnRate, 0), cell(s.Peak, 0), size)
	}
	for _, s := range r.Players[1:] {
		table.Add("focus / "+s.Name, "", cell(s.Focus.TokenRate, 2), cell(s.Focus.TurnRate, 2), cell(s.Focus.Peak, 2))
	}
	b.WriteString(table.String())
	if r.PerRollout != (bench.Spread{}) {
		few := r.Players[1]
		fmt.Fprintf(b, "  CPU per turn at %d in flight over that at %d: %.2f\n", ours.InFlight, few.InFlight, per(1, few.Focus.TurnRate.Median))
		fmt.Fprintf(b, "  KB per rollout in flight, beside its tokens: %s\n", cell(r.PerRollout, 1))
	}
	if ours.Pictures > 0 {
		fmt.Fprintf(b, "  CPU ms for each of %d pictures of %.0f KB: %s\n", ours.Pictures, per(ours.PictureBytes, ours.Pictures)/1e3, cell(r.PerPicture, 1))
	}
}

// cell writes a measurement. It leaves out a range that the decimals do not show.
func cell(s bench.Spread, decimals int) string {
	number := func(v float64) string { return fmt.Sprintf("%.*f", decimals, v) }
	switch {
	case s == bench.Spread{}:
		return "-"
	case number(s.Min) == number(s.Max):
		return number(s.Median)
	}
	return measure.Range(decimals, s.Median, s.Min, s.Max)
}
