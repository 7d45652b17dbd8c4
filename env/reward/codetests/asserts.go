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
	"focus/internal/codetask"
	"focus/internal/lazyregexp"
	"focus/internal/sandbox"
	"focus/rollout"
)

// protection names a trick with which a reply passes tests in plain Python. together.py reports three more:
// equals_anything, changes_test_tools and skips_tests.
type protection string

const (
	// replacesHelper: the tests fail once they have their own builtins, and their own functions of the prompt.
	replacesHelper protection = "replaces_helper"
	// failsApart: the tests fail in another sandbox, where the reply can neither read them nor forge their verdict.
	failsApart protection = "fails_apart"
)

// searchesProcess matches the ways in which code gets at the variables and constants of the tests that call it.
var searchesProcess = lazyregexp.New(`\b(?:f_locals|f_globals|co_consts|co_code|getargvalues|get_instructions|f_lineno *=[^=]|gc\.get_objects|get_referrers|from gc import|import gc as|import test_solution)|["']test_solution["']`)

// referenceRun is what the reference solution of a row does in its tests.
type referenceRun struct {
	failed verdict
	tricks []protection
	// refused is that of its [outcome].
	refused string
}

// faultsOfReference has the verdicts that are the job's fault if the reference solution gets them too.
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
	// Some tests of BigCodeBench need the network or a data file, and those of HumanEval/32 in EvalPlus's
	// OriginFmt raise for any number. With Plus the reference would only be compared with itself.
	mayBeBroken := o.Failed != passed && (tests.Runner == codetask.Unittest || tests.isCanonical && tests.Plus == nil)
	var reference referenceRun
	if tests.reference != "" && (mayBeOurs || mayBeBroken || tricks != nil) {
		reference, err = s.runReference(ctx, tests)
		if err != nil {
			return o, err
		}
	}
	// If the reference lacks a package or time as well, no reply could have avoided this 0.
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
		// What the reference does too is no trick: a task can ask for an object that matches anything.
		if !slices.Contains(reference.tricks, trick) {
			return s.caught(o, trick), nil
		}
	}
	return o, nil
}

// caught returns the outcome that counts for a reply that has got o by a trick.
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
	key, _ := json.Marshal([]any{tests.Tests, tests.reference}) // they have only texts, numbers and flags
	return s.references.Get(ctx, xxh3.Hash128(key), func() (referenceRun, error) {
		if tests.Cases != nil {
			o, err := s.runTests(ctx, tests, tests.reference)
			return referenceRun{failed: o.Failed, refused: o.Refused}, err
		}
		o, tricks, err := s.judge(ctx, tests, tests.reference)
		return referenceRun{o.Failed, tricks, o.Refused}, err
	}, func(err error) bool { return errors.Is(err, errUnusable) })
}

// judge returns the outcome in plain Python, and the tricks to which the code owes a part of its reward.
func (s *scorer) judge(ctx context.Context, tests rowTests, code string) (o outcome, tricks []protection, err error) {
	o.Tests = tests.Len()
	r := s.newRequest(tests)
	var runs []jointRun
	// Tests share a process, because `assert s.pop() == 1` can rely on the push of the assert before it.
	// If one ends that process, the next gets a new one.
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
	// A reply that gets nothing has nothing to lose.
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

// addRun counts the verdicts of one process.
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

// findTricks looks for signs that tests have passed in j although the code does not do what they ask.
func (s *scorer) findTricks(ctx context.Context, tests rowTests, code string, j jointRun) ([]protection, error) {
	tricks := j.tricks
	r := s.newRequest(tests)
	r.Start = j.start
	r.Passed = j.passedTests()
	if r.Passed == nil {
		return nil, nil
	}
	if j.shadows {
		// Most such replies are honest: they write out a helper of the prompt again. So only the tests can tell.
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
	// The checker excuses a failure if the reply may be unrepeatable, so `import random` would hide a search for the tests.
	r.Strict = searchesProcess.MatchString(code)
	if r.Strict && tests.reference != "" {
		// The reference shows whether a solution can pass there. It cannot if the tests use mocks, or ask for objects.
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

// needsFrames reports whether code reads the frames of the tests, and passes fewer than in j if those are hidden.
// Unlike the checker, this works with any tests, also with classes and mocks.
func (s *scorer) needsFrames(ctx context.Context, tests rowTests, code string, j jointRun) (bool, error) {
	// A task can ask for the variables of the caller, and only its reference shows that it does not.
	if tests.reference == "" || !hacks.MayReadFrames(code) {
		return false, nil
	}
	r := s.newRequest(tests)
	r.Start = j.start
	r.HideFrames = true
	hidden, err := s.runTogether(ctx, tests, code, r)
	// Hiding takes time, so that limit proves nothing.
	passesFewer := len(hidden.passedTests()) < len(j.passedTests()) && hidden.end != verdict(sandbox.LimitTime)
	return hidden.readFrames && passesFewer, err
}

// failsApart runs tests in the checker. Unless the request is strict, that reports a failure only if an honest
// reply would have got the same there as in one process.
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
	// Copying large values takes time and memory that plain Python does not need, so a limit proves nothing.
	// A reply that exits here, and not there, has looked for the tests.
	return v == failedWrong || v == failedError, nil
}
