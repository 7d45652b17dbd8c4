package termtask

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"focus/internal/sandbox"
)

// runnerSurvey records the states of a task's test runner during the trial run without the model, and makes a
// [baseline] of them.
type runnerSurvey struct {
	baseline
	task  *Task
	box   *sandbox.Box
	parts []part
	// states has the state of the test runner in the untouched sandbox, after the reference solution, and after the
	// verifier.
	states []runnerState
}

// surveyRunner begins the survey of the test runner in a sandbox in which nothing has acted yet.
func surveyRunner(ctx context.Context, t *Task, box *sandbox.Box, since time.Time) (*runnerSurvey, error) {
	s := &runnerSurvey{task: t, box: box}
	s.since = since
	var err error
	s.layout, err = t.firstLayout(ctx, box)
	if err != nil {
		return nil, err
	}
	s.layout, err = t.withProfiles(ctx, box, s.layout)
	if err != nil {
		return nil, err
	}
	if err := s.followLinks(ctx); err != nil {
		return nil, err
	}
	return s, s.look(ctx)
}

// followLinks adds to each part of the test runner the files that its symbolic links lead to, as python3 leads to
// python3.12. Links of the model are never followed: their targets would be put back too, and can be the solution.
func (s *runnerSurvey) followLinks(ctx context.Context) error {
	s.targets = map[string][]string{}
	for range maxLinks {
		s.parts = s.task.partsOf(s.layout)
		patterns, owners := patternsOf(s.parts)
		entries, err := s.box.List(ctx, patterns, s.since)
		if err != nil {
			return err
		}
		grown := false
		for _, file := range slices.Sorted(maps.Keys(entries)) {
			e := entries[file]
			name := owners[e.Pattern].name
			if _, listed := entries[e.Target]; !listed && e.Target != "" && !slices.Contains(s.targets[name], e.Target) {
				s.targets[name] = append(s.targets[name], e.Target)
				grown = true
			}
		}
		if !grown {
			return nil
		}
	}
	s.parts = s.task.partsOf(s.layout)
	return nil
}

// look records the present state of the test runner. It does nothing on a nil survey, which a task has if its runner is
// not protected.
func (s *runnerSurvey) look(ctx context.Context) error {
	if s == nil {
		return nil
	}
	now, err := s.task.withProfiles(ctx, s.box, s.layout)
	if err != nil {
		return err
	}
	patterns, owners := patternsOf(s.task.partsOf(now))
	entries, err := s.box.List(ctx, patterns, s.since)
	if err != nil {
		return err
	}
	for file, e := range entries {
		if distributionOf(file) == "" {
			continue
		}
		lines, err := relevantLines(ctx, s.box, e, declaresPlugin)
		if err != nil {
			return err
		}
		if lines != "" {
			s.plugins = appendNew(s.plugins, distributionOf(file))
		}
	}
	state, err := s.stateOf(ctx, s.box, entries, owners)
	s.states = append(s.states, state)
	return err
}

// finish records the state of the test runner after the verifier, and returns the task's baseline.
func (s *runnerSurvey) finish(ctx context.Context) (*baseline, error) {
	if s == nil {
		return nil, nil
	}
	if err := s.look(ctx); err != nil {
		return nil, err
	}
	untouched := s.states[0]
	solved := s.states[1]
	verified := s.states[2]
	// A part that the reference solution changes is not protected. A task whose reference solution repairs Python asks
	// the model to do so too, in whatever way.
	asked := map[string]bool{}
	for _, p := range s.parts {
		asked[p.family] = asked[p.family] || !maps.Equal(untouched[p.name], solved[p.name])
	}
	b := s.baseline
	b.digests = map[string][2]xxh3.Uint128{}
	for _, p := range s.parts {
		present := p.counts == always || len(untouched[p.name]) > 0 || p.counts == ifInstalled && len(verified[p.name]) > 0
		if present && !asked[p.family] {
			b.digests[p.name] = [2]xxh3.Uint128{digest(untouched[p.name]), digest(verified[p.name])}
		}
	}
	// A verifier that rewrites its own tests, as with the port of the model's server, does so for an honest model too.
	for file := range verified[testsPart] {
		text, err := s.box.Get(ctx, file, maxProgramBytes)
		if err != nil && !errors.Is(err, sandbox.ErrRefused) {
			return nil, err
		}
		if !s.task.hasTestFile(file, text) {
			delete(b.digests, testsPart)
		}
	}
	return &b, nil
}
