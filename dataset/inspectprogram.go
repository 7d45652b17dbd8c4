package dataset

import (
	"fmt"
	"strings"

	"focus/rollout"
)

// program prints how the agent program of a rollout has ended, and its output. last is the last row.
func (in Inspection) program(b *strings.Builder, last *Sample) {
	v := last.Info.Volatile
	if v == nil {
		return
	}
	if last.StopReason == rollout.StopProgramFailed {
		// The first line of the detail has the exit code, and repeats the last line of the output. The output is
		// printed in full, because the end of a traceback matters most.
		how, output, _ := strings.Cut(v.FailureDetail, "\n")
		fmt.Fprintf(b, "  the program crashed: %s\n", oneLine(how))
		Inspection{}.text(b, output, rollout.PieceObservation)
	}
	if v.Output != "" {
		b.WriteString("  output:\n")
		in.text(b, v.Output, rollout.PieceObservation)
	}
}
