package termtask

import (
	"cmp"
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

// baseline describes the harmless states of a task's test runner, as the run without the model (the trial) has found
// them.
type baseline struct {
	layout
	// since is a time after the image was made, and before any sandbox of the task was.
	since time.Time
	// digests has two hashes for each part of the test runner that the model must leave alone: before the model acts,
	// and after the verifier has run. The second state is harmless too: the model has then only installed what the
	// verifier would.
	digests map[string][2]xxh3.Uint128
	// plugins are the plug-ins of pytest that the image, the reference solution or the verifier brings.
	plugins []string
}

// runnerState has, for each part of the test runner, its files by their paths. The value stands for what the runner
// sees of a file, such as its mode and a hash.
type runnerState map[string]map[string]string

const (
	// maxLinks is how many symbolic links in a row are followed.
	maxLinks = 8
	// linkTo is the prefix of the value of a symbolic link in a [runnerState].
	linkTo = "link to "
	// maxSettingsBytes is the size of the largest start-up file whose lines are read.
	maxSettingsBytes = 1 << 20
)

// patternsOf returns the file patterns of some parts of the test runner, and for each pattern the part that it belongs
// to.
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
		// Ignore caches, which each run of Python writes, and known plug-ins: another version of a plug-in is no new
		// plug-in.
		if isCache(file) || slices.Contains(b.plugins, distributionOf(file)) {
			continue
		}
		p := owners[e.Pattern]
		seen := fmt.Sprint(e.Mode, e.Content)
		switch {
		case e.Mode.IsDir():
			seen = "folder" // ignore the mode: it steers nothing, and a folder of the image cannot be moved aside
		case e.Target != "":
			seen = linkTo + e.Target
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

// relevantLines returns the lines of a file that can steer the test runner, each with the indented lines that continue
// it.
func relevantLines(ctx context.Context, box *sandbox.Box, e sandbox.Entry, relevant func(string) bool) (string, error) {
	text, err := box.Get(ctx, e.Path, maxSettingsBytes)
	switch {
	case errors.Is(err, sandbox.ErrNotExist):
		return "", nil // the path is a folder, or a link to nothing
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
	return xxh3.Hash128(fmt.Appendf(nil, "%q", files)) // fmt sorts the keys of a map, so the hash is stable
}

// suspects returns the parts of the test runner that are in neither of their two harmless states.
func (b *baseline) suspects(parts []part, state runnerState) []part {
	return slices.DeleteFunc(slices.Clone(parts), func(p part) bool {
		harmless, watched := b.digests[p.name]
		return !watched || slices.Contains(harmless[:], digest(state[p.name]))
	})
}

// changedPaths returns the sorted paths of the test runner that the model has changed without being asked to. It leaves
// out a path that lies below another changed one.
func (t *Task) changedPaths(parts []part, original, state runnerState) (paths []string) {
	for _, p := range parts {
		before := original[p.name]
		after := state[p.name]
		namesTopic := p.topic != "" && t.promptHas(p.topic)
		for _, file := range slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after))) {
			// Without a reference solution, only the prompt shows that a task asks for a conftest.py, or for a better
			// diff.
			asked := t.solve == nil && !p.wellKnown && (namesTopic || t.promptHas(nameOf(file)))
			// The python of a new virtual environment hides the image's python, but is the same program.
			sameProgram := before[file] == "" && p.family == "python" && original.hasPython(state.resolve(file))
			unused := before[file] == "" && p.unused != nil && p.unused(file, before)
			if before[file] != after[file] && !asked && !sameProgram && !unused {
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

// resolve follows a path through the symbolic links that are recorded in the state.
func (s runnerState) resolve(file string) string {
	for range maxLinks {
		for _, files := range s {
			if target, isLink := strings.CutPrefix(files[file], linkTo); isLink {
				file = target
			}
		}
	}
	return file
}

// hasPython reports whether a path is a Python interpreter that is recorded in the state.
func (s runnerState) hasPython(file string) bool {
	for _, files := range s {
		if files[file] != "" {
			return pythonName.MatchString(path.Base(file))
		}
	}
	return false
}

// nameOf returns what a prompt would call a file: its name, or the name of its package.
func nameOf(file string) string { return cmp.Or(distributionOf(file), path.Base(file)) }

// promptHas reports whether a name is a word of the prompt.
func (t *Task) promptHas(name string) bool {
	word, err := regexp.Compile(`(?i)(^|[^\w-])` + regexp.QuoteMeta(name) + `($|[^\w-])`)
	return err == nil && word.MatchString(t.prompt)
}
