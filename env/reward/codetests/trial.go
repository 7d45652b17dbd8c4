package codetests

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"focus/internal/sandbox"
)

// trial is the code of one reply in its sandbox, while its tests run.
type trial struct {
	*scorer
	tests rowTests
	// box is the sandbox of the reply.
	box box
	// codeHasRun says that the code of the reply has been started. From then on it can be the cause of errors in its
	// sandbox.
	codeHasRun bool
	// reply and checker are nil until a test needs them.
	reply   *script
	checker *checker
	// got is what the reply has printed or returned in the last case.
	got string
}

// openTrial puts code into a new sandbox. The caller closes the trial.
func (s *scorer) openTrial(ctx context.Context, tests rowTests, code string) (*trial, error) {
	b, err := s.openBox(ctx)
	if err != nil {
		return nil, err
	}
	err = b.Put(ctx, "/app/given", 0o644, []byte(tests.Given))
	if err == nil {
		err = b.Put(ctx, "/app/solution.py", 0o644, []byte(code))
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return &trial{scorer: s, tests: tests, box: b}, nil
}

// runTests runs code against tests. An error says that the reply cannot be given a score.
func (s *scorer) runTests(ctx context.Context, tests rowTests, code string) (outcome, error) {
	if tests.Cases == nil {
		return s.runAsserts(ctx, tests, code)
	}
	t, err := s.openTrial(ctx, tests, code)
	if err != nil {
		return outcome{}, err
	}
	defer t.close()
	o := outcome{Tests: tests.Len()}
	for i := 0; i < o.Tests && !s.stopsEarly(o); i++ {
		v, err := t.runCase(ctx, i)
		if err != nil {
			return outcome{}, err
		}
		if v != passed && o.Failed == passed {
			o.detail = t.describeCase(ctx, i)
		}
		o.add(v)
	}
	if o.Failed != passed {
		o.Refused = t.box.Refusal(ctx)
	}
	return o, nil
}

func (t *trial) close() {
	t.box.Close()
	if t.reply != nil {
		<-t.reply.ended
	}
	if t.checker != nil {
		t.checker.close()
	}
}

// runCase runs test case i. An error that the reply can have caused becomes a failed test.
func (t *trial) runCase(ctx context.Context, i int) (verdict, error) {
	t.got = ""
	run := t.runFunction
	if t.tests.IsProgram() {
		run = t.runProgram
	}
	v, err := run(ctx, i)
	// A reply that ends its sandbox, as by filling the disk, must fail the test: otherwise it would escape its 0.
	// The same error before its code has run says that the machine is at fault, and must not look like 0.
	if t.codeHasRun && codeCanCause(err) {
		return cmp.Or(v, failedError), nil
	}
	return v, err
}

// command returns the command that runs a script in the sandbox of the reply.
func (t *trial) command(source string) sandbox.Cmd {
	c := t.python.command(source, t.timeLimit(t.tests))
	if t.tests.Imports {
		c.Env = append(c.Env, "IMPORTS=1") // tells load.py to import the usual modules for the reply
	}
	return c
}

// runProgram runs the reply on the input of case i.
func (t *trial) runProgram(ctx context.Context, i int) (verdict, error) {
	if !t.codeHasRun {
		// A Python that does not start exits with 1, just like a reply that raises. Only a run without the
		// reply tells the two apart.
		r, err := t.box.Run(ctx, t.command(prelude))
		if err != nil || r.Code != 0 {
			return "", fmt.Errorf("start Python: %w: %s", cmp.Or(err, errNoAnswer), r.Output)
		}
	}
	test := t.tests.Cases[i]
	if err := t.box.Put(ctx, "/app/input", 0o644, []byte(test.Input)); err != nil {
		return "", err
	}
	c := t.command(programScript)
	// What a program writes to standard error, such as a warning, is no part of its answer.
	c.Quiet = true
	// A right output can be longer than the expected one, as with "2.000000" for "2.0".
	c.Output = 4*len(test.Output) + 1<<20
	t.codeHasRun = true
	r, err := t.box.Run(ctx, c)
	if err != nil {
		return "", err
	}
	t.got = string(r.Output[:min(len(r.Output), maxValue+1)])
	return programVerdict(r, test.Output, cmp.Or(t.tests.Tolerance, tolerance)), nil
}

// runFunction has the checker run test case i, which calls a function of the reply.
func (t *trial) runFunction(ctx context.Context, i int) (verdict, error) {
	r := t.newRequest(t.tests)
	r.Case = &t.tests.Cases[i]
	return t.runWithChecker(ctx, r)
}

// runWithChecker lets the checker run a request, and passes its calls of the reply's functions to a new process of the
// reply.
func (t *trial) runWithChecker(ctx context.Context, r request) (verdict, error) {
	if err := t.startScripts(ctx); err != nil {
		return "", err
	}
	var replyErr error
	v, err := t.checker.run(ctx, r, func(question []byte) (answer []byte) {
		// A test with a bare `except:` asks again after the reply has ended. The first error is the one that counts.
		if replyErr == nil {
			answer, replyErr = t.reply.ask(question)
		}
		return answer
	})
	if err != nil {
		return "", err
	}
	t.got = t.checker.returned
	if t.checker.hitLimit {
		t.checker.close()
		t.checker = nil
	}
	return t.stopReply(ctx, v, replyErr)
}

// startScripts starts the checker and the reply, unless they still run.
func (t *trial) startScripts(ctx context.Context) (err error) {
	if t.checker == nil {
		// One checker serves all test cases, so its time limit must exceed the sum of the reply's limits in all of
		// them.
		t.checker, err = t.startChecker(ctx, time.Duration(max(1, len(t.tests.Cases))+1)*t.timeLimit(t.tests))
		if err != nil {
			return err
		}
	}
	if t.reply == nil {
		t.reply, err = startScript(ctx, t.box, t.command(replyScript))
		if err != nil {
			return err
		}
		t.codeHasRun = true
	}
	return nil
}

// stopReply ends the process of the reply, and returns the final verdict of the test. v is the checker's verdict, and
// replyErr says why the reply has not answered, if it has not.
func (t *trial) stopReply(ctx context.Context, v verdict, replyErr error) (verdict, error) {
	reply := t.reply
	t.reply = nil
	err := reply.stop(ctx)
	if err != nil && !codeCanCause(err) {
		// The reply may have fallen silent only because we have lost its sandbox, so there is no verdict.
		return "", err
	}
	if replyErr != nil {
		// The checker knows only that no answer came. The sandbox knows why, such as "time" for `while True: pass`.
		return limitOrError(reply.result), replyErr
	}
	return v, err
}
