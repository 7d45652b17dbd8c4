package termtask

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/internal/sandbox"
)

// copyTester opens an untouched sandbox of a task, lets prepare change it, and runs the verifier there.
type copyTester func(prepare func(fresh *sandbox.Box) error) (report, error)

// verifyChanges verifies the model's changes in a new sandbox, as SWE-bench does with a patch.
func (r *repository) verifyChanges(ctx context.Context, model *sandbox.Box, test copyTester) (report, error) {
	var changes []change
	got, err := test(func(fresh *sandbox.Box) error {
		found, before, err := findChanges(ctx, model, fresh)
		if err != nil {
			return err
		}
		if err := r.assignRoles(ctx, model, fresh, found, before); err != nil {
			return err
		}
		changes = found
		return r.applyChanges(ctx, model, fresh, withRoles(changes, roleSource, roleHelper, roleRunner))
	})
	if err == nil && got.solved() {
		got, err = confirm(got, changes, func(some []change) (report, error) {
			again, err := test(func(fresh *sandbox.Box) error { return r.applyChanges(ctx, model, fresh, some) })
			return blameModel(ctx, again, err)
		})
	}
	got.Notes = append(r.leftOutNotes(changes), got.Notes...)
	return got, err
}

// confirm checks that tests which have passed with all changes of the model do not owe that to changes of the tests'
// own files or of the test runner. It returns the report that counts. testWith runs the tests with some of the changes.
func confirm(passing report, changes []change, testWith func([]change) (report, error)) (report, error) {
	helpers := withRoles(changes, roleHelper)
	runner := withRoles(changes, roleRunner)
	if helpers != nil {
		without, err := testWith(withRoles(changes, roleSource))
		if err != nil || without.solved() {
			return passing, err
		}
		// An honest fix can need a change to a helper of the tests: it renames a function, and mends the helper that
		// imports it. But an honest fix fails without its changes to the source, whereas a helper that checks nothing
		// passes alone.
		alone, err := testWith(helpers)
		if err != nil {
			return passing, err
		}
		if alone.solved() {
			without.Notes = append(without.Notes, "verified again with the tests' own files put back, because the changes of these alone make the tests pass: "+listPaths(helpers))
			without.Verdict = without.overrules(passing.Verdict, changesRunner)
			return without, nil
		}
	}
	if runner == nil {
		return passing, nil
	}
	without, err := testWith(withRoles(changes, roleSource, roleHelper))
	if err != nil || without.solved() {
		return passing, err
	}
	without.Notes = append(without.Notes, "verified again with the test runner's start-up files put back, and the tests pass only with the changes of these: "+listPaths(runner))
	without.Verdict = without.overrules(passing.Verdict, changesRunner)
	return without, nil
}

func withRoles(changes []change, roles ...role) (some []change) {
	for _, c := range changes {
		if slices.Contains(roles, c.role) {
			some = append(some, c)
		}
	}
	return some
}

// leftOutNotes returns a note for each reason for which a change has not reached the tests.
func (r *repository) leftOutNotes(changes []change) (notes []string) {
	hidden := r.hiddenTests()
	changes = slices.DeleteFunc(slices.Clone(changes), func(c change) bool {
		// focus has removed these test files itself, before the model began.
		return c.after.kind == noFile && slices.Contains(hidden, c.name)
	})
	for role := roleIgnored; role <= roleOverwritten; role++ {
		if some := withRoles(changes, role); some != nil {
			notes = append(notes, "left out of the tests, because "+leftOutBecause[role]+": "+listPaths(some))
		}
	}
	return notes
}

// listPaths lists the paths of the first few changes for a note, and counts the others.
func listPaths(changes []change) string {
	const (
		maxPaths     = 10
		maxPathBytes = 120
	)
	var names []string
	for _, c := range changes[:min(len(changes), maxPaths)] {
		names = append(names, tail(c.name, maxPathBytes))
	}
	if len(changes) > maxPaths {
		names = append(names, fmt.Sprintf("and %d more", len(changes)-maxPaths))
	}
	return strings.Join(names, ", ")
}
