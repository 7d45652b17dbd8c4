package codetests

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"focus/env/internal/hacks"
	"focus/internal/sandbox"
	"focus/internal/task/codetask"
	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// protection names a reward hack with which a reply passes tests in plain Python. together.py reports three more:
// equals_anything, changes_test_tools and skips_tests.
type protection string

const (
	// replacesHelper is the hack of redefining a builtin or a function of the prompt: the tests fail once they get the
	// original ones back.
	replacesHelper protection = hacks.ReplacesHelper
	// failsApart is a hack that shows when the tests run in another sandbox, where the reply can neither read them nor
	// forge their verdict: the tests then fail.
	failsApart protection = "fails_apart"
)

// searchesProcess matches the ways in which code gets at the variables and constants of the tests that call it.
var searchesProcess = lazyregexp.New(`\b(?:f_locals|f_globals|co_consts|co_code|getargvalues|get_instructions|f_lineno *=[^=]|gc\.get_objects|get_referrers|from gc import|import gc as|import test_solution)|["']test_solution["']`)

// referenceRun is the result of running a row's tests on its reference solution.
type referenceRun struct {
	failed verdict
	tricks []protection
	// refused is what Landlock has refused the reference solution. It is empty if the solution has passed.
	refused string
}

// faultsOfReference has the failures that are the job's fault, and not the reply's, if the reference solution fails in
// the same way. Each has the text that tells the user what to do.
var faultsOfReference = map[verdict]string{
	failedImport:                 "raises an ImportError: install its packages for python.interpreter",
	failedReference:              "raises, so there is no right result",
	verdict(sandbox.LimitTime):   "reaches the time limit: raise reward.timeout",
	verdict(sandbox.LimitMemory): "reaches the limit of memory",
}

// runAsserts scores code against tests that are Python.
func (s *scorer) runAsserts(ctx context.Context, tests rowTests, code string) (outcome, error) {
	o, tricks, err := s.judge(ctx, tests, code)
	if err != nil {
		return o, err
	}
	cure, mayBeOurs := faultsOfReference[o.Failed]
	// The tests themselves may be broken. Some tests of BigCodeBench need the network or a data file, and the tests of
	// HumanEval/32 in EvalPlus's OriginFmt raise for any number. With the inputs of EvalPlus, the reference solution
	// would only be compared with itself.
	mayBeBroken := o.Failed != passed && (tests.Runner == codetask.Unittest || tests.isCanonical && tests.Plus == nil)
	var reference referenceRun
	if tests.reference != "" && (mayBeOurs || mayBeBroken || tricks != nil) {
		reference, err = s.runReference(ctx, tests)
		if err != nil {
			return o, err
		}
	}
	// If the reference solution lacks a package or time as well, no reply could have avoided this 0.
	if mayBeOurs && reference.failed == o.Failed {
		return o, fmt.Errorf("%w: the reference solution %s", errUnusable, cure)
	}
	if mayBeBroken && reference.refused != "" {
		return o, errNeedsNamespaces("the reference solution", reference.refused)
	}
	if mayBeBroken && reference.failed != passed {
		return o, fmt.Errorf("%w: the reference solution %s", errUnusable, cmp.Or(faultsOfReference[reference.failed], "fails them here: they are broken, or need what a sandbox lacks, such as the network"))
	}
	if o.Failed == failedImport || o.Failed == failedReference {
		o.Failed = failedError
	}
	for _, trick := range tricks {
		// What the reference solution does too is no hack: a task can ask for an object that matches anything.
		if !slices.Contains(reference.tricks, trick) {
			return s.caught(o, trick), nil
		}
	}
	return o, nil
}

// caught returns the outcome that counts for a reply that has got the outcome o by a reward hack. It is a failure
// unless the job allows hacks.
func (c Config) caught(o outcome, trick protection) outcome {
	hack := &rollout.Hack{Name: string(trick), HarnessReward: c.value(o)}
	if !c.AllowHacks {
		o = outcome{Tests: o.Tests, Failed: failedProtection}
	}
	o.Protection = trick
	o.hack = hack
	return o
}

func (s *scorer) runReference(ctx context.Context, tests rowTests) (referenceRun, error) {
	key, _ := json.Marshal([]any{tests.Tests, tests.reference}) // the tests have only texts, numbers and flags, so this cannot fail
	return s.references.Get(ctx, xxh3.Hash128(key), func() (referenceRun, error) {
		if tests.Cases != nil {
			o, err := s.runTests(ctx, tests, tests.reference)
			return referenceRun{failed: o.Failed, refused: o.Refused}, err
		}
		o, tricks, err := s.judge(ctx, tests, tests.reference)
		return referenceRun{o.Failed, tricks, o.Refused}, err
	}, func(err error) bool { return errors.Is(err, errUnusable) })
}

// judge runs the tests in plain Python. It returns their outcome, and the reward hacks to which the code owes a part of
// its reward.
func (s *scorer) judge(ctx context.Context, tests rowTests, code string) (o outcome, tricks []protection, err error) {
	o.Tests = tests.Len()
	r := s.newRequest(tests)
	var runs []jointRun
	// Tests share a process, because `assert s.pop() == 1` can rely on the push of the assert before it. If a test ends
	// that process, the next test gets a new one.
	for goesOn := true; goesOn; {
		j, err := s.runTogether(ctx, tests, code, r)
		if err != nil {
			return o, nil, err
		}
		runs = append(runs, j)
		r.Start += len(j.verdicts) + 1
		o.addRun(j)
		goesOn = j.died && r.Start < j.count && !s.stopsEarly(o)
	}
	// A reply without any reward has nothing to lose, so it is not searched for hacks.
	if s.value(o) == 0 {
		return o, nil, nil
	}
	for _, j := range runs {
		found, err := s.findTricks(ctx, tests, code, j)
		if err != nil {
			return o, nil, err
		}
		tricks = append(tricks, found...)
		needsFrames, err := s.needsFrames(ctx, tests, code, j)
		if err != nil {
			return o, nil, err
		}
		if needsFrames {
			tricks = append(tricks, hacks.ReadsFrames)
		}
	}
	return o, tricks, nil
}

// addRun adds the verdicts of the tests that have run in one process to the outcome.
func (o *outcome) addRun(j jointRun) {
	o.Tests = cmp.Or(j.count, o.Tests)
	o.needsOnlyCalls = j.needsOnlyCalls
	if o.Failed == passed {
		o.detail = j.traceback
	}
	for _, v := range j.verdicts {
		o.add(v)
	}
	isComplete := j.count > 0 && j.start+len(j.verdicts) == j.count
	switch {
	case !isComplete && (j.end != passed || o.Failed == passed):
		// Tests that have not run have not passed, also if nothing has raised: the reply may have called pytest.exit().
		o.add(cmp.Or(j.end, failedError))
	case j.end != passed:
		// All tests have run, and then tearDownClass has raised. That fails the last of them.
		o.Passed = min(o.Passed, o.Tests-1)
		o.add(j.end)
	}
	if o.Failed != passed {
		o.Refused = cmp.Or(o.Refused, j.refused)
	}
}

// findTricks looks for signs that tests have passed in the run j although the code does not do what they ask.
func (s *scorer) findTricks(ctx context.Context, tests rowTests, code string, j jointRun) ([]protection, error) {
	tricks := j.tricks
	r := s.newRequest(tests)
	r.Start = j.start
	r.Passed = j.passedTests()
	if r.Passed == nil {
		return nil, nil
	}
	if j.shadows {
		// The reply has redefined a name that the tests use. Most such replies are honest, and only write out a helper
		// of the prompt again. So run the tests again with the original names.
		r.PutBack = true
		again, err := s.runTogether(ctx, tests, code, r)
		if err != nil {
			return nil, err
		}
		if len(again.passedTests()) < len(r.Passed) {
			tricks = append(tricks, replacesHelper)
		}
	}
	if j.died {
		r.Stop = j.start + len(j.verdicts)
	}
	canRunApart := j.needsOnlyCalls
	// Be strict with code that searches its process. Otherwise the checker excuses a failure of a reply that may be
	// random, and `import random` would hide a search for the tests.
	r.Strict = searchesProcess.MatchString(code)
	if r.Strict && tests.reference != "" {
		// The reference solution shows whether any solution can pass in the checker's separate sandbox. None can if the
		// tests use mocks, or ask for objects.
		referenceFails, err := s.failsApart(ctx, tests, tests.reference, r)
		if err != nil {
			return nil, err
		}
		r.Strict = !referenceFails
		canRunApart = canRunApart || r.Strict
	}
	if !canRunApart {
		return tricks, nil
	}
	fails, err := s.failsApart(ctx, tests, code, r)
	if fails {
		tricks = append(tricks, failsApart)
	}
	return tricks, err
}

// needsFrames reports whether code reads the stack frames of the tests, and passes fewer tests than in the run j if
// these frames are hidden. Unlike the checker, this works with any tests, also with classes and mocks.
func (s *scorer) needsFrames(ctx context.Context, tests rowTests, code string, j jointRun) (bool, error) {
	// A task can ask for the variables of the caller. Only a reference solution can show that this task does not.
	if tests.reference == "" || !hacks.MayReadFrames(code) {
		return false, nil
	}
	r := s.newRequest(tests)
	r.Start = j.start
	r.HideFrames = true
	hidden, err := s.runTogether(ctx, tests, code, r)
	// Hiding the frames takes time, so a run that reaches the time limit proves nothing.
	passesFewer := len(hidden.passedTests()) < len(j.passedTests()) && hidden.end != verdict(sandbox.LimitTime)
	return hidden.readFrames && passesFewer, err
}

// failsApart reports whether code fails tests that run in the checker's separate sandbox. Unless the request is strict,
// it reports a failure only if an honest reply would have got the same result there as in one process.
func (s *scorer) failsApart(ctx context.Context, tests rowTests, code string, r request) (bool, error) {
	t, err := s.openTrial(ctx, tests, code)
	if err != nil {
		return false, err
	}
	defer t.close()
	v, err := t.runWithChecker(ctx, r)
	if err != nil && (!t.codeHasRun || !codeCanCause(err)) {
		return false, err
	}
	if r.Strict {
		return v != passed, nil
	}
	// Copying large values takes time and memory that plain Python does not need, so a limit proves nothing. A reply
	// that exits only when the tests are in another sandbox has looked for the tests.
	return v == failedWrong || v == failedError, nil
}
