package cli

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"

	"focus/internal/batch/rundir"

	"github.com/stretchr/testify/require"
)

// A line that is too long for the terminal wraps and cannot be overwritten. The terminal
// would then show a new line every second.
func TestProgressFitsTheTerminal(t *testing.T) {
	now := rundir.Progress{
		Elapsed: 4000, Rollouts: 100_000, InFlight: 2048,
		Finished: 51_300, Turns: 1_000_000, Tokens: 90_000_000,
		Scored: 50_000, Solved: 20_000, Failures: map[string]int{"connection": 120, "timeout": 40},
	}
	for _, width := range []int{200, 80, 40, 20, 5, 1} {
		var out bytes.Buffer
		p := &progress{w: &out, width: func() int { return width }}
		p.pace.add(rundir.Progress{})
		p.report(now)
		p.report(now)
		lines := strings.Split(out.String(), eraseLine)[1:]
		require.Len(t, lines, 2)
		for _, line := range lines {
			require.Less(t, utf8.RuneCountInString(line), width, "width %d: %q", width, line)
			require.NotContains(t, line, "\n")
		}
		if width >= 80 {
			require.Contains(t, lines[0], "rollouts 51300/100000  ETA 1h2m")
		}
	}
}
