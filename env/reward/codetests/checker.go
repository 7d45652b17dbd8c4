package codetests

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/tidwall/gjson"

	"focus/internal/task/codetask"
)

// errUnusable marks tests that cannot give a verdict on any reply.
var errUnusable = errors.New("the tests cannot be used")

// request is one line of JSON for checker.py or together.py, which read the fields by these names.
type request struct {
	// These fields are copied from [codetask.Tests].
	Names, Asserts       []string
	Given, Setup, Method string
	Runner               codetask.Runner
	Plus                 *codetask.Plus
	OwnVariables         bool
	// Packages are the packages that the reference solution imports.
	Packages []string
	// CallSeconds is the lowest limit on the CPU time of a call with an input of EvalPlus.
	CallSeconds float64
	// Start is the index of the first test to run.
	Start int

	// Case asks the checker to run only this case.
	Case *codetask.Case
	// DryRun asks the checker to try the tests without any reply.
	DryRun bool
	// Passed has the indexes of the tests that the checker is to confirm. It ends before test Stop, unless that is 0.
	Passed []int
	Stop   int
	// Strict asks the checker to report any failure of the tests in Passed, even if running them a second time may have
	// caused it.
	Strict bool

	// Secret is the text with which together.py begins each of its lines, so that a reply which prints "passed" and
	// exits gains nothing.
	Secret string `json:",omitempty"`
	// PutBack asks together.py to give the tests the original builtins and functions of the prompt, whatever the reply
	// has redefined.
	PutBack bool
	// HideFrames asks together.py to hide the variables and constants of the tests from the reply.
	HideFrames bool
}

func (s *scorer) newRequest(t rowTests) request {
	return request{
		// These fields must be lists even if they are empty, because nil would be None in Python.
		Names:    append([]string{}, t.Names...),
		Asserts:  append([]string{}, t.Asserts...),
		Packages: append([]string{}, t.packages...),
		Given:    t.Given, Setup: t.Setup, Method: t.Method, Runner: t.Runner, Plus: t.Plus, OwnVariables: t.OwnVariables,
		// With the default timeout this is one second, which is DEFAULT_MIN_TIME_LIMIT in EvalPlus.
		CallSeconds: s.Timeout.Seconds() / 10,
	}
}

// checker is checker.py in a sandbox of its own. When it breaks, the reply is not to blame. So its methods use %v, and
// not %w, for the errors for which [codeCanCause] would be true.
type checker struct {
	*script
	// hitLimit says that a limit has ended the checker, so the next test needs a new one.
	hitLimit bool
	// returned is the wrong result of the last case, as Python writes it.
	returned string
}

func (s *scorer) startChecker(ctx context.Context, timeLimit time.Duration) (*checker, error) {
	b, err := s.openBox(ctx)
	if err != nil {
		return nil, err
	}
	started, err := startScript(ctx, b, s.python.command(checkerScript, timeLimit))
	if err != nil {
		b.Close()
		if !codeCanCause(err) {
			return nil, fmt.Errorf("start the checker: %w", err)
		}
		return nil, fmt.Errorf("start the checker: %v", err)
	}
	return &checker{script: started}, nil
}

// run runs one test. askReply returns the reply's answer to a question of the checker, or nil if there is none.
func (c *checker) run(ctx context.Context, r request, askReply func(question []byte) []byte) (verdict, error) {
	line, _ := json.Marshal(r) // a request has only texts, numbers and flags, so this cannot fail
	c.returned = ""
	for {
		output, err := c.ask(line)
		if err != nil {
			return c.explainEnd(ctx, err)
		}
		question, isQuestion := bytes.CutPrefix(output, []byte("?"))
		if !isQuestion {
			v, err := parseVerdict(output)
			c.returned = gjson.GetBytes(bytes.TrimPrefix(output, []byte("=")), "Returned").Str
			if v != passed || err != nil {
				// The tests themselves can have failed for a thread or a file that the host had no room for.
				if short := c.box.CheckHost(); short != nil {
					return "", short
				}
			}
			return v, err
		}
		// Only the checker's lines are read as verdicts. A reply that writes "={}" sends a bad answer, no more.
		line = askReply(question)
	}
}

// explainEnd returns the verdict or the error for a test during which the checker has stopped answering. askErr is the
// error of the last question to the checker.
func (c *checker) explainEnd(ctx context.Context, askErr error) (verdict, error) {
	if err := c.stop(ctx); err != nil && !codeCanCause(err) {
		return "", fmt.Errorf("the checker broke: %w", err)
	}
	// The reply can drive the checker to a limit: `assert sum(f(1)) == 3` never ends if f returns range(10**18).
	// If that were our failure, a wrong reply would escape its 0.
	c.hitLimit = c.result.Limit != "" || c.lineTooLong()
	if c.hitLimit {
		return limitOrError(c.result), nil
	}
	// No code of the reply runs in this sandbox, so any other end is not its fault.
	return "", fmt.Errorf("the checker broke: %v: %s", askErr, c.result.Output)
}

// parseVerdict reads the line with which the checker ends a test, such as ={"Failed": "wrong"}.
func parseVerdict(line []byte) (verdict, error) {
	var parsed struct {
		Failed   verdict
		Unusable string
	}
	if err := json.Unmarshal(bytes.TrimPrefix(line, []byte("=")), &parsed); err != nil {
		return "", fmt.Errorf("read the verdict of the checker: %w", err)
	}
	// A test that imports a missing package fails right and wrong replies alike, so 0 would be no true score.
	if parsed.Unusable != "" {
		return "", fmt.Errorf("%w: %s", errUnusable, parsed.Unusable)
	}
	return parsed.Failed, nil
}

func (c *checker) close() {
	c.box.Close()
	<-c.ended
}
