//go:build unix

package parser_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/parser"
)

// cpuTime returns the seconds that this process has computed. Unlike the clock, it leaves out other processes.
func cpuTime(b *testing.B) float64 {
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

// BenchmarkResponseTemplate reports how many times as long ten times the reply takes.
func BenchmarkResponseTemplate(b *testing.B) {
	for _, c := range []struct{ name, spec, before, repeated, after string }{
		{"prose", blocks, "[say]", "Rain is likely. ", ""},
		{"calls", blocks, "", `[use a]{"b": 1}<eom>`, ""},
		{"opening_marker", blocks, "", "[use a]", ""},
		{"reasoning_after_blanks", blocks, "", "", ""},
		{"half_an_opening_marker", farLooks, "", "<do name ", ""},
		{"opening_tag", farLooks, "<do name=a>", "<b=> ", "</do>"},
		{"blanks", farLooks, "", "    ", "."},
		{"far_lookahead", farLooks, "<do name=a>", "</do>", "</raw>"},
	} {
		b.Run(c.name, func(b *testing.B) {
			p := declaredParser(b, c.spec, "")
			reply := func(bytes int) parser.Reply {
				// In this case two parts grow: the blanks, and the regions after them.
				if c.repeated == "" {
					return parser.Finished(strings.Repeat(" ", bytes/2)+"."+strings.Repeat("[mind]<eom>", bytes/22), "<eot>")
				}
				return parser.Finished(c.before+strings.Repeat(c.repeated, bytes/len(c.repeated))+c.after, "<eot>")
			}
			short, long := reply(10_000), reply(100_000)
			var shortTimes, longTimes []float64
			for b.Loop() {
				start := cpuTime(b)
				for range 10 {
					p.Parse(short)
				}
				middle := cpuTime(b)
				p.Parse(long)
				shortTimes = append(shortTimes, (middle-start)/10)
				longTimes = append(longTimes, cpuTime(b)-middle)
			}
			b.ReportMetric(slices.Min(longTimes)/slices.Min(shortTimes), "times")
			b.ReportMetric(slices.Min(longTimes)*1000, "ms/100kB")
		})
	}
}
