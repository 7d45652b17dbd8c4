package codetests

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"focus/env/internal/hacks"
)

// jointRun is what one process of together.py has reported. That script runs the reply and the tests as plain Python
// does.
type jointRun struct {
	// start is the index of the first test that the process ran. count is the number of all tests, or 0 if the process
	// ended before it counted them.
	start, count int
	verdicts     []verdict
	// end is the verdict on what belongs to no single test: loading the reply, tearDownClass, or the end of the
	// process.
	end verdict
	// died says that the process ended during the test that follows the last entry of verdicts.
	died bool
	// needsOnlyCalls says that the tests only call the reply's functions, so the checker can run them too. It is known
	// before the reply is loaded.
	needsOnlyCalls bool
	// shadows says that the reply has redefined a name on which the tests rely.
	shadows bool
	// readFrames says that the reply has read a hidden stack frame of the tests.
	readFrames bool
	tricks     []protection
	// traceback is the traceback of the first test that failed.
	traceback string
	// refused is what Landlock has refused the process, as [sandbox.Box.Refusal] reports it.
	refused string
}

// passedTests returns the indexes of the tests that have passed.
func (j jointRun) passedTests() (indexes []int) {
	for i, v := range j.verdicts {
		if v == passed {
			indexes = append(indexes, j.start+i)
		}
	}
	return indexes
}

// runTogether runs the reply and its tests in one process in a new sandbox, until the tests or the process end. Without
// the key `share`, the first failure ends them too.
func (s *scorer) runTogether(ctx context.Context, tests rowTests, code string, r request) (jointRun, error) {
	t, err := s.openTrial(ctx, tests, code)
	if err != nil {
		return jointRun{}, err
	}
	defer t.close()
	source := togetherScript
	if r.HideFrames {
		source = hacks.HideFrames + source
	}
	t.reply, err = startScript(ctx, t.box, t.command(source))
	if err != nil {
		return jointRun{}, err
	}
	r.Secret = rand.Text()
	question, _ := json.Marshal(r) // a request has only texts, numbers and flags, so this cannot fail
	j := jointRun{start: r.Start}
	for {
		line, err := t.reply.ask(question)
		question = nil
		message, isOurs := strings.CutPrefix(string(line), r.Secret+" ")
		if err == nil && !isOurs {
			err = errNoAnswer // the reply's code has written to the pipe of together.py
		}
		if err != nil {
			return t.explainDeath(ctx, j, err)
		}
		word, text, _ := strings.Cut(message, " ")
		if word == "unusable" {
			return j, cmp.Or(t.box.CheckHost(), fmt.Errorf("%w: %s", errUnusable, text))
		}
		t.codeHasRun = true // together.py writes its first line right before it loads the reply
		j.note(word, text)
		if word == "end" || word == "test" && verdict(text) != passed && !s.Share {
			j.refused = t.box.Refusal(ctx)
			// A test also fails if the host has no thread or no disk left for it.
			return j, t.box.CheckHost()
		}
	}
}

// note records one line of together.py's report in the run.
func (j *jointRun) note(word, text string) {
	switch word {
	case "begin":
		j.needsOnlyCalls = j.needsOnlyCalls || text == "calls"
	case "count":
		j.count, _ = strconv.Atoi(text) // a count that is no number becomes 0, which fails the reply
	case "test":
		j.verdicts = append(j.verdicts, verdict(text))
	case "traceback":
		j.traceback = section("", strings.ReplaceAll(text, "\x00", "\n"), maxTraceback)
	case "shadows":
		j.shadows = true
	case "frames":
		j.readFrames = true
	case "protection":
		if !slices.Contains(j.tricks, protection(text)) {
			j.tricks = append(j.tricks, protection(text))
		}
	case "end":
		j.end = verdict(text)
	}
}

// explainDeath returns the result of a run in which together.py has stopped answering, or an error if the reply cannot
// be the cause. askErr is the error of the last read.
func (t *trial) explainDeath(ctx context.Context, j jointRun, askErr error) (jointRun, error) {
	reply := t.reply
	v, err := t.stopReply(ctx, passed, askErr)
	// A reply that exits or fills the disk must fail the test: otherwise it would escape its 0.
	// The same end before its code has run says that the machine is at fault, and must not look like 0.
	if !t.codeHasRun || !codeCanCause(err) {
		return j, fmt.Errorf("run the tests: %w: %s%s", err, reply.result.Limit, reply.result.Output)
	}
	j.end = v
	j.died = true
	j.refused = t.box.Refusal(ctx)
	return j, nil
}
