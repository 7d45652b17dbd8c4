package termtask

import (
	"context"
	"fmt"
	"strings"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// Verdict is the result of a verifier.
type Verdict struct {
	Score float64
	// Parts has the numbers of a reward.json that has several.
	Parts map[string]float64
	// MistakeTurn is the turn that a reward.json blames for a mistake, or nil.
	MistakeTurn *int
	// Reason says why the verifier gave no verdict of its own, so that the score is 0.
	Reason string
	// Notes say where focus has departed from the task's own harness, as by leaving a file out. They are stored with
	// the rollout.
	Notes []string
	// Output is the end of what the verifier printed. The model must not see it.
	Output string
	// Hack is set if a protection has found a reward hack.
	Hack *rollout.Hack

	// caught is the reward hack that was found. It becomes Hack at the end of [Runner.Verify].
	caught *caughtHack
}

const (
	// readBytes is how much of a verifier's output is read.
	readBytes = 16 << 20
	// verdictBytes is how much of a verifier's output a [Verdict] keeps.
	verdictBytes = 4 << 10
)

// report is a verdict with the whole output, and the exit code of the verifier.
type report struct {
	Verdict
	code     int
	hitLimit bool
}

func (r report) verdict() Verdict {
	r.Output = tail(r.Output, verdictBytes)
	if r.Reason != "" {
		// A verifier that did not finish has shown nothing, even if it had written a reward before it hung.
		r.Score = 0
		r.Parts = nil
		r.MistakeTurn = nil
	}
	return r.Verdict
}

func (r report) score() float64 { return r.verdict().Score }

func (r report) solved() bool { return r.Reason == "" && r.Score >= 1 }

// String describes the report for an error. The verifier's output is on lines of its own, so that the first line is the
// same for tasks with the same fault.
func (r report) String() string {
	result := fmt.Sprint(r.Score)
	if r.Reason != "" {
		result = "no verdict (" + r.Reason + ")"
	}
	return strings.TrimSuffix(result+":\n"+tail(r.Output, quoteBytes), ":\n")
}

func scoreOf(passed bool) float64 {
	if passed {
		return 1
	}
	return 0
}

// colour matches the colour codes of a terminal. With them, no line of pytest would begin with PASSED.
var colour = lazyregexp.New("\x1b\\[[0-9;]*m")

// runTests runs the command of a verifier, and returns its output and exit code. The caller derives the score from
// them.
func (t *Task) runTests(ctx context.Context, box *sandbox.Box, c sandbox.Cmd) (r report, err error) {
	var result sandbox.Result
	c.Output = readBytes
	if t.sameShell {
		result, err = box.Shell(ctx, exportLink(box)+string(c.Input), c.Time, c.Output)
	} else {
		result, err = box.Run(ctx, c)
	}
	r.Output = colour.ReplaceAllString(string(result.Output), "")
	r.code = result.Code
	r.hitLimit = result.Limit != ""
	if r.hitLimit {
		r.Reason = fmt.Sprintf("the tests reached their %s limit", result.Limit)
	}
	return r, err
}

var (
	closingLine = lazyregexp.New(`(?m)\b[1-9]\d* (passed|failed)\b.* in [\d.]+ ?s|^Ran [1-9]\d* tests? in `)
	noNetwork   = lazyregexp.New(`(?i)could not resolve|temporary failure (in name resolution|resolving)|name or service not known|network is unreachable|` +
		`unable to resolve host|dns error|\bEAI_AGAIN\b|\bENOTFOUND\b|no matching distribution found`)
)

// suggestsOutage reports whether the verifier complained of the network, and neither gave 1 nor ran tests. This guess
// decides no reward. It only causes another run of the task without the model.
func (r report) suggestsOutage() bool {
	testsRan := r.Reason == "" && closingLine.MatchString(r.Output)
	return !r.solved() && !testsRan && noNetwork.MatchString(r.Output)
}
