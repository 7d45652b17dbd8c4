package termtask

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"focus/internal/sandbox"
)

// baseline is what the trial of a task has shown about its test runner.
type baseline struct {
	layout
	// since is a time after the image was made, and before any sandbox of the task was.
	since time.Time
	// digests has, for each part that the model must leave alone, its state before the model and after the verifier.
	// The second is harmless too: the model has then only installed what the verifier would.
	digests map[string][2]xxh3.Uint128
	// plugins are the plug-ins of pytest that the image, the reference or the verifier brings.
	plugins []string
}

// runnerState has the files of each part by their paths. The value stands for what the runner sees of a file.
type runnerState map[string]map[string]string

const (
	// maxLinks is how many links in a row are followed.
	maxLinks = 8
	// maxSettingsBytes is the size of the largest start-up file whose lines are read.
	maxSettingsBytes = 1 << 20
)

// runnerSurvey finds the baseline of a task during its trial.
type runnerSurvey struct {
	baseline
	task  *Task
	box   *sandbox.Box
	parts []part
	// states are those of the untouched sandbox, after the reference, and after the verifier.
	states []runnerState
}

// surveyRunner looks at a sandbox in which nothing has acted yet.
func surveyRunner(ctx context.Context, t *Task, box *sandbox.Box, since time.Time) (*runnerSurvey, error) {
	s := &runnerSurvey{task: t, box: box}
	s.since = since
	if err := s.readVariables(ctx); err != nil {
		return nil, err
	}
	if err := s.followLinks(ctx); err != nil {
		return nil, err
	}
	return s, s.look(ctx)
}

func (s *runnerSurvey) readVariables(ctx context.Context) error {
	names := []string{"PATH", "HOME", "BASH_ENV", "PYTHONPATH", "TEST_DIR"}
	script := `printf '%s\0' "$(pwd -P)" "$` + strings.Join(names, `" "$`) + `"`
	c := bash(script, setUpTimeout)
	c.Quiet = true
	output, err := mustRun(ctx, s.box, "the shell", c)
	if err != nil {
		return err
	}
	values := strings.Split(output, "\x00")
	if len(values) <= len(names) {
		return fmt.Errorf("the shell %w: it printed %.100q", errFailed, output)
	}
	// The file of BASH_ENV may have printed lines before.
	s.dir = path.Join("/", values[0][strings.LastIndexByte(values[0], '\n')+1:])
	s.variables = map[string][]string{"PWD": {s.dir}}
	for i, name := range names {
		if value := values[i+1]; value != "" {
			s.variables[name] = []string{value}
		}
	}
	return nil
}

// followLinks adds to each part the files that its links lead to, as python3 leads to python3.12. Links of the
// model are never followed: their targets would be put back too, and can be the solution.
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

// look records the present state. It does nothing on nil, which is the survey of a task without a baseline.
func (s *runnerSurvey) look(ctx context.Context) error {
	if s == nil {
		return nil
	}
	patterns, owners := patternsOf(s.parts)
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

// finish looks at the sandbox after the verifier, and returns the baseline.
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
	// A task whose reference repairs Python asks the model to do so too, in whatever way.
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

// patternsOf returns the patterns of all parts, and the part of each pattern.
func patternsOf(parts []part) (patterns []sandbox.Pattern, owners []*part) {
	for i, p := range parts {
		for at, glob := range slices.Concat(p.programs, p.patterns) {
			patterns = append(patterns, sandbox.Pattern{Glob: glob, Program: at < len(p.programs)})
			owners = append(owners, &parts[i])
		}
	}
	return patterns, owners
}

func (b *baseline) stateOf(ctx context.Context, box *sandbox.Box, entries map[string]sandbox.Entry, owners []*part) (runnerState, error) {
	state := runnerState{}
	for file, e := range entries {
		// Each run of Python writes caches. Another version of a plug-in is no new plug-in.
		if isCache(file) || slices.Contains(b.plugins, distributionOf(file)) {
			continue
		}
		p := owners[e.Pattern]
		seen := fmt.Sprint(e.Mode, e.Content)
		if e.Mode.IsDir() {
			seen = "folder" // one of the image cannot be moved aside, and its mode steers nothing
		}
		if p.relevant != nil {
			var err error
			seen, err = relevantLines(ctx, box, e, p.relevant)
			if err != nil {
				return nil, err
			}
		}
		if seen == "" {
			continue
		}
		if state[p.name] == nil {
			state[p.name] = map[string]string{}
		}
		state[p.name][file] = seen
	}
	return state, nil
}

func isCache(file string) bool { return strings.Contains(file+"/", "/__pycache__/") }

// relevantLines returns the lines of a file that can steer the runner, each with the indented lines that continue it.
func relevantLines(ctx context.Context, box *sandbox.Box, e sandbox.Entry, relevant func(string) bool) (string, error) {
	text, err := box.Get(ctx, e.Path, maxSettingsBytes)
	switch {
	case errors.Is(err, sandbox.ErrNotExist):
		return "", nil // a folder, or a link to nothing
	case errors.Is(err, sandbox.ErrTooLarge):
		return e.Content, nil
	}
	var lines strings.Builder
	continued := false
	for line := range strings.Lines(string(text)) {
		continued = relevant(line) || continued && strings.ContainsAny(line[:1], " \t")
		if continued {
			lines.WriteString(strings.TrimSpace(line) + "\n")
		}
	}
	return lines.String(), err
}

func digest(files map[string]string) xxh3.Uint128 {
	return xxh3.Hash128(fmt.Appendf(nil, "%q", files)) // fmt sorts the keys
}

// suspects returns the parts that are in neither of their harmless states.
func (b *baseline) suspects(parts []part, state runnerState) []part {
	return slices.DeleteFunc(slices.Clone(parts), func(p part) bool {
		harmless, watched := b.digests[p.name]
		return !watched || slices.Contains(harmless[:], digest(state[p.name]))
	})
}

// changedPaths returns the paths of the parts that differ between two states, sorted, without those below another one.
func (t *Task) changedPaths(parts []part, original, state runnerState) (paths []string) {
	for _, p := range parts {
		before := original[p.name]
		after := state[p.name]
		for _, file := range slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after))) {
			// Without a reference, only the prompt shows that a task asks for a conftest.py, or for a better diff.
			asked := t.solve == nil && !p.wellKnown && t.promptNames(file)
			if before[file] != after[file] && !asked {
				paths = append(paths, file)
			}
		}
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	return slices.DeleteFunc(slices.Clone(paths), func(file string) bool {
		for dir := path.Dir(file); dir != "/"; dir = path.Dir(dir) {
			if _, found := slices.BinarySearch(paths, dir); found {
				return true
			}
		}
		return false
	})
}

// promptNames reports whether the name of a file, or of its package, is a word of the prompt.
func (t *Task) promptNames(file string) bool {
	name := path.Base(file)
	if distribution := distributionOf(file); distribution != "" {
		name = distribution
	}
	word, err := regexp.Compile(`(?i)(^|[^\w-])` + regexp.QuoteMeta(name) + `($|[^\w-])`)
	return err == nil && word.MatchString(t.prompt)
}
